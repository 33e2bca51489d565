# shellcheck shell=bash
# Runs the daemons in namespaces of their own, with their usual directories and ports: the forms `full` and `user`.
: "${dir?}" "${mnt?}"

# The first process of the demo's namespaces; its end is the end of all of them.
holder() {
  local pid
  pid=$(cat "$dir/holder.pid" 2>/dev/null) || return 1
  # The number may belong to somebody else by now.
  [[ $(readlink "/proc/$pid/ns/net" 2>/dev/null) == "$(cat "$dir/holder.net")" ]] && echo "$pid"
}

# Makes the namespaces. In the full form, what is mounted on $dir inside appears outside. Nothing else does.
isolate() {
  : "${address?}"
  local creation=(--map-root-user) entry='-U --preserve-credentials '
  if [[ ${form?} == full ]]; then
    creation=(--propagation unchanged) entry=''
    mount --bind "$dir" "$dir"
    mount --make-private "$dir"
    mount --make-shared "$dir"
  fi
  setsid unshare --mount --net --uts --pid --fork --kill-child "${creation[@]}" \
    bash -c 'while :; do sleep 1000 & wait $!; done' </dev/null >"$dir/log/holder" 2>&1 8<&- 9<&- &
  local outer=$! pid=''
  for _ in $(seq 100); do
    pid=$(pgrep -P "$outer" bash) && break
    sleep 0.1
  done
  [[ -n $pid ]] || fail "cannot create the demo's namespaces: $(cat "$dir/log/holder")"
  readlink "/proc/$pid/ns/net" >"$dir/holder.net"
  echo "$pid" >"$dir/holder.pid"
  disown "$outer"
  cat >"$dir/enter" <<SCRIPT
#!/bin/bash
# Runs a command (or a shell) where the demo's daemons are.
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin:\$PATH
[[ ! /proc/self/ns/net -ef /run/ashlar-demo/net || ! $(printf %q "$dir") -ef /run/ashlar-demo/dir ]] || exec "\${@:-bash}"
exec nsenter -t $pid $entry-m -r -w -n -u -p -- "\${@:-bash}"
SCRIPT
  chmod +x "$dir/enter"
  "$dir/enter" bash -euc "$(declare -p dir address form; declare -f make_private add_mount_point); make_private"
}

# Inside: own /proc, /run, state, logs, address; Ashlar where it believes to be installed.
make_private() {
  local point
  while [[ $form == full ]] && read -r _ _ _ _ point _; do
    point=$(printf '%b' "$point")
    # What others unmount, another demo for one, goes here too.
    [[ $point == "$dir" ]] || mount --make-slave "$point"
  done < <(cat /proc/self/mountinfo)
  mount -n -t proc proc /proc
  mount -n -t tmpfs tmpfs /run
  # With these links, `enter` recognizes that it is inside already.
  mkdir /run/ashlar-demo
  ln -s /proc/1/ns/net /run/ashlar-demo/net
  ln -s "$dir" /run/ashlar-demo/dir
  for point in /var/lib/glusterd /var/log/glusterfs; do [[ -d $point ]] || add_mount_point "$point"; done
  mount --bind "$dir/state" /var/lib/glusterd
  mount --bind "$dir/log" /var/log/glusterfs
  mount --bind "$dir/image/usr/local" /usr/local
  # The host's glusterd.vol could name the directories of a real pool.
  [[ ! -d /etc/glusterfs ]] || mount -t tmpfs tmpfs /etc/glusterfs
  hostname ashlar-demo
  ip link set lo up
  ip address add "$address/32" dev lo
}

# Inside: an ordinary user cannot create the directory $1, so this covers its parent with a copy that has it.
add_mount_point() {
  local parent=${1%/*} copy=/run/ashlar-demo/${1##*/} entry
  mkdir -p "$copy/${1##*/}"
  for entry in "$parent"/*/; do
    [[ -d $entry ]] || continue
    mkdir "$copy/${entry#"$parent"/}"
    mount --rbind "$entry" "$copy/${entry#"$parent"/}"
  done
  mount --rbind "$copy" "$parent"
}

# Runs a function of the demo where the mount is visible. It runs as a job, so that a signal can end the wait.
run_inside() {
  local variables=(dir mnt this_demo form type volume layout options bricks group spare copies address run_dir s3_url large began)
  "$dir/enter" bash -Eeuo pipefail -c "$(declare -p "${variables[@]}"; declare -f; trap -p ERR); $1" &
  wait $! || exit
}

stop_namespaces() {
  local pid mounts deadline=$((SECONDS + 30))
  if mountpoint -q "$mnt"; then umount "$mnt" 2>/dev/null || umount -l "$mnt"; fi
  if pid=$(holder); then
    mounts=$(readlink "/proc/$pid/ns/mnt" || echo none)
    kill -KILL "$pid"
    # The daemons end after the holder, and have the demo's mounts until then.
    while grep -qxF "$mounts" <(readlink /proc/[0-9]*/ns/mnt 2>/dev/null); do
      ((SECONDS < deadline)) || fail "the demo's processes have not ended after 30 seconds; run --stop again later"
      sleep 0.1
    done
  fi
  while [[ $form == full ]] && mountpoint -q "$dir"; do umount "$dir" 2>/dev/null || umount -l "$dir"; done
}

# The demo has a network of its own, so a relay makes its console reachable from this host.
relay_console() {
  cd "$dir" || exit
  ./enter gluster console enable >/dev/null
  ./enter gluster console token add "demo-$(date +%s)" operator
  echo "open https://localhost:9714/ in a browser, accept the certificate, and log in with this token; Ctrl-C closes the port"
  exec socat TCP4-LISTEN:9714,bind=127.0.0.1,fork,reuseaddr 'EXEC:./enter socat - TCP4\:127.0.0.1\:9714'
}
