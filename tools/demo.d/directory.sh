# shellcheck shell=bash
# Claims, fills and removes the demo's directory.
: "${root?}" "${dir?}" "${mnt?}" "${image?}" "${this_demo?}"

# The daemons' usual directories, over which the full form mounts its own.
private=(/var/lib/glusterd /var/log/glusterfs)

# Several demos share the build, and the directories in `private`: one at a time builds and copies what it built, and
# one at a time begins or ends.
lock_build() { exec 8<"$root/tools/build" && flock 8; }
take_turn() { [[ -n ${has_turn-} ]] || { exec 9</var/lib && flock 9 && has_turn=1; }; }
end_turn() { exec 8<&- 9<&-; has_turn=''; }

# Sets `form` to that of the demo in $dir. Its files name processes and commands, so only their owner may act on them.
read_form() {
  [[ -O $dir/.ashlar-demo ]] || foreign_demo
  form=$(cat "$dir/form" 2>/dev/null || echo full)
}

foreign_demo() {
  echo "demo: $dir belongs to the user $(stat -c %U "$dir"); run the command as that user, or choose another directory with --dir" >&2
  exit 1
}

has_demo() {
  [[ ! -d $dir || -x $dir ]] || foreign_demo
  [[ -e $dir/.ashlar-demo ]]
}

is_running() {
  has_demo && read_form || return
  if [[ $form == s3 ]]; then [[ -n $(loopback_daemons) ]]; else holder >/dev/null; fi
}

# Ends the demo that works in $dir, if that is another one than this.
stop_worker() {
  local pid
  pid=$(cat "$dir/worker.pid" 2>/dev/null) || return 0
  [[ $pid != "$$" && $(tr "\0" " " 2>/dev/null <"/proc/$pid/cmdline") == *demo* ]] || return 0
  kill -STOP "$pid"  # lest it goes on when its children end
  pkill -KILL -P "$pid" || true
  kill -KILL "$pid"
}

# Nothing that a demo made outside of $dir stays, but what another demo uses: that one removes it.
remove_shared_directories() {
  local path
  for path in "${private[@]}"; do
    [[ -e $path/.ashlar-demo ]] || continue
    grep -qs " $path " /proc/[0-9]*/mountinfo && continue
    rm "$path/.ashlar-demo"
    rmdir "$path" 2>/dev/null || true
  done
}

stop_demo() {
  local form
  [[ -e $dir ]] || { echo "nothing to stop: there is no $dir"; return; }
  # Not somebody's folder that was named by mistake.
  has_demo || fail "the demo did not create $dir, so nothing was removed; check --dir"
  read_form
  stop_worker
  if [[ $form == s3 ]]; then stop_loopback_daemons; else stop_namespaces; fi
  [[ $form != full ]] || remove_shared_directories
  # Root of a user namespace makes directories that their owner cannot search.
  [[ $EUID -eq 0 ]] || chmod -R u+rwX "$dir"
  # The mark goes last, so that a stop that was cut short can be made again.
  find "$dir" -mindepth 1 -maxdepth 1 ! -name .ashlar-demo -exec rm -rf {} +
  rm -rf "$dir"
  echo "stopped the demo and removed $dir"
}

# Ctrl-C, or a signal.
interrupted() {
  trap - ERR
  trap '' INT TERM HUP
  set +e
  echo
  jobs -p | xargs -r kill 2>/dev/null
  [[ ! -e $dir/worker.pid || $(cat "$dir/worker.pid") != "$$" ]] || { take_turn; stop_demo; }
  exit 130
}

# Nobody else works in $dir, and nothing is there.
claim_directory() {
  local form
  if has_demo; then
    if is_running; then fail "a demo is already running in $dir; '$this_demo --stop' stops it"; fi
    stop_demo  # what a crash or a restart of the machine left
  elif [[ -e $dir ]] && [[ -n $(ls -A "$dir") ]]; then
    fail "$dir is not empty; choose another directory with --dir"
  fi
}

prepare_directory() {
  local path
  mkdir -p "$dir"
  touch "$dir/.ashlar-demo"
  echo "$form" >"$dir/form"
  echo "$$" >"$dir/worker.pid"
  mkdir -p "$dir"/{mnt,brick,state,log,image,local}
  # With the packages, the image is empty, and only hides an installation from source.
  mkdir -p "$dir/image/usr/local"
  [[ ${source?} == packages ]] || cp -a "$image/usr/local/." "$dir/image/usr/local"
  if [[ $form != full ]]; then
    chmod 700 "$dir"  # the owner of a file could change the user.* xattrs in which these bricks keep their records
    return
  fi
  for path in "${private[@]}"; do
    [[ -d $path ]] || { mkdir "$path" && touch "$path/.ashlar-demo"; }
  done
}
