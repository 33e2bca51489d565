# shellcheck shell=bash
# Provides the programs, and chooses the form of the demo that this machine and this user allow.
: "${root?}" "${dir?}" "${image?}" "${type?}"

# Prints the obstacles to the needs `$@`, one on each line, and fails if there are any.
obstacles_to() {
  trap - ERR
  "$root/tools/check-machine" "$dir" "$@" | sed 's/^[a-z-]*: //' | uniq
}

# Ends the demo unless the machine meets the need $1.
require() {
  local obstacle
  obstacle=$(obstacles_to "$1") && return
  echo "demo: cannot run here: $obstacle" >&2
  exit 1
}

# Prints the programs among `$@` that are not installed.
missing_programs() {
  local program missing=()
  for program; do PATH=$PATH:/usr/sbin:/sbin type -P "$program" >/dev/null || missing+=("$program"); done
  echo "${missing[*]}"
}

# Succeeds if the packages are installed, and have at least the version $1.
has_packages() {
  local version
  version=$(dpkg-query -W -f '${db:Status-Status} ${Version}' ashlar-server 2>/dev/null ||
    rpm -q --queryformat 'installed %{VERSION}' ashlar-server 2>/dev/null || true)
  [[ $version == 'installed '* ]] && printf '%s\n' "$1" "${version#* }" | sort --version-sort --check=quiet
}

# An ordinary user can install nothing, so this ends the demo with the command that root must run.
check_dependencies() {
  local missing
  if [[ $source != tree ]]; then
    missing=$(missing_programs curl getfattr setfattr pkill flock)
    [[ -z $missing ]] || fail "these programs are missing: $missing; root must run '$root/tools/install-deps --demo'"
    return
  fi
  { mkdir -p "$root/build" && [[ -w $root/build ]]; } 2>/dev/null ||
    fail "this user cannot write to $root/build; use a copy of the sources that you own, or name a finished build with --image"
  if [[ ! -e /etc/debian_version ]]; then  # Meson names the libraries that are missing
    missing=$(missing_programs meson ninja g++ curl getfattr setfattr pkill)
    [[ -z $missing ]] || fail "these programs are missing: $missing; root must run '$root/tools/install-deps'"
    return
  fi
  "$root/tools/install-deps" 8<&- || exit
  "$root/tools/install-deps" --develop 2>/dev/null 8<&- || build_options[0]=--quick  # GCC serves too
}

provide_dependencies() {
  local packages=(--demo)
  [[ -n $source ]] || source=$(has_packages 0.5.0 && echo packages || echo tree)
  # The development build is the cheapest, but needs clang from apt. With --quick, an existing build keeps its compiler.
  build_options=(--quick)
  if [[ ! -f $root/build/build.ninja && -e /etc/debian_version ]]; then build_options=(--develop); fi
  case "$type" in
    shard|*disperse|*stripe*) ;;
    *) build_options+=(--minimal) ;;
  esac
  case "$source" in
    packages) say "Using the installed packages of Ashlar; --from-source builds this tree instead" ;;
    image) say "Using the programs in $image" ;;
    tree)
      source "$root/tools/require-gcc"
      say "Installing build tools and compiling Ashlar (the first run takes many minutes)"
      lock_build
      packages=()
      [[ ${build_options[0]} != --develop ]] || packages=(--develop) ;;
  esac
  if "$root/tools/check-machine" "$dir" root >/dev/null; then
    "$root/tools/install-deps" "${packages[@]}" 8<&- || exit
  else
    check_dependencies
  fi
  require user-xattrs  # the packages allow a closer look at the file system
}

build_programs() {
  [[ $source != tree ]] || "$root/tools/build" --no-install "${build_options[@]}" 8<&-
}

# Sets `launcher` to the command under which glusterd runs, if it lacks the capabilities that bricks normally need.
# shellcheck disable=SC2034 # configure_loopback uses it
choose_launcher() {
  local lacking refused
  lacking=$(obstacles_to file-capabilities) && return
  launcher='unshare --map-root-user'
  refused=$(obstacles_to user-root) && return
  launcher='env ASHLAR_SINGLE_USER=1'
  # Linkto files have no permissions, so their owner cannot read their xattrs.
  [[ $EUID -eq 0 || ${bricks?} -ne ${group?} ]] || return 0
  [[ $EUID -eq 0 ]] || refused+=$'\n'"the types replicate, arbiter, shard and disperse need neither"
  printf '%s\n' "$lacking" "$refused" | sed 's/^/demo: cannot run here: /' >&2
  exit 1
}

# Sets `form`, and says why.
choose_form() {
  local obstacles more missing
  if obstacles=$(obstacles_to root xattrs namespaces fuse); then
    form=full
    echo "The demo mounts a volume on this host, because it runs as root with all privileges that this takes."
    return
  fi
  form=s3
  if [[ $EUID -ne 0 ]]; then
    missing=$(missing_programs git sqlite3 tar ip mount nsenter unshare)
    if [[ -n $missing ]]; then
      obstacles+=$'\n'"a mount needs these programs: $missing; root can run '$root/tools/install-deps --demo'"
    elif more=$(obstacles_to user-namespaces user-fuse); then
      form=user
    else
      obstacles+=$'\n'$more
    fi
  fi
  [[ $form != s3 ]] || choose_launcher
  case "$form" in
    user) echo "The demo mounts a volume in a user namespace, and not on the host, because:" ;;
    s3) echo "The demo uses a volume through S3 on the loopback address, and mounts nothing, because:" ;;
  esac
  echo "  ${obstacles//$'\n'/$'\n'  }"
}

# Ends the demo if its form cannot serve the options.
check_form() {
  [[ $form == s3 ]] || return 0
  # The path of a socket is limited to 107 bytes.
  [[ $dir =~ ^[A-Za-z0-9/._+-]{1,78}$ ]] ||
    fail "in this form, the directory's path may have at most 78 letters, digits and characters of '/._+-'; choose another one with --dir"
  [[ ! -e /var/lib/glusterd/secure-access ]] ||
    fail "in this form, the host's file /var/lib/glusterd/secure-access would apply to the demo; use another machine, or run the demo as root with all privileges"
}
