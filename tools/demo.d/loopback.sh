# shellcheck shell=bash
# Runs the daemons in the host's network, on free ports of a loopback address: the form `s3`.
: "${dir?}"

# A demo has a block of ports: glusterd, the S3 gateway, the console, and then the bricks.
ports_per_demo=32

# Prints the first port of a block that no socket uses. The blocks lie between Ashlar's usual ports and the kernel's.
find_free_ports() {
  local first port used=() address
  while read -r _ address _; do
    [[ $address != *:* ]] || used[16#${address##*:}]=1
  done < <(cat /proc/net/tcp*)
  for first in $(seq 25000 "$ports_per_demo" 32000 | shuf); do
    for ((port = first; port < first + ports_per_demo; ++port)); do [[ -z ${used[port]-} ]] || continue 2; done
    echo "$first"
    return
  done
  fail "there are no $ports_per_demo free ports in a row between 25000 and 32000; stop the programs that use them"
}

# write_script PATH COMMENT LINE...
write_script() {
  printf '%s\n' '#!/bin/bash' "# $2" "${@:3}" >"$1"
  chmod +x "$1"
}

# Writes glusterd's settings, and the scripts that point the programs at the demo's own files. The first port is $1.
# shellcheck disable=SC2016 # the scripts expand these words
configure_loopback() {
  local port=$1 prefix=/usr environment=() libraries
  if [[ ${source?} != packages ]]; then
    prefix=$dir/image/usr/local
    libraries=$(find "$prefix" -name 'libashlar-core.so*' -printf %h -quit)
    environment=("export LD_LIBRARY_PATH=$libraries ASHLAR_XLATOR_PATH=$(find "$libraries" -type d -name xlator)")
  fi
  mkdir "$dir"/{bin,run,hooks}
  echo "$port" >"$dir/port"
  # The directory of hooks stays empty, because the usual ones edit the host's configuration of Samba.
  cat >"$dir/glusterd.vol" <<VOLFILE
volume management
  type mgmt/glusterd
  option working-directory $dir/state
  option run-directory $dir/run
  option logging-directory $dir/log
  option glusterd-sockfile $dir/run/glusterd.socket
  option groups-directory $prefix/share/ashlar/groups
  option hooks-directory $dir/hooks
  option brick-program $dir/bin/glusterfsd
  option client-program $prefix/sbin/glusterfs
  option transport.socket.bind-address ${address?}
  option transport.socket.listen-port $port
  option base-port $((port + 3))
  option max-port $((port + ports_per_demo - 1))
end-volume
VOLFILE
  write_script "$dir/bin/glusterfsd" "Runs a brick that listens only on the loopback address." \
    "exec $prefix/sbin/glusterfsd \"\$@\" --xlator-option '*-server.transport.socket.bind-address=$address'"
  write_script "$dir/bin/glusterd" "Runs the demo's glusterd." \
    "exec ${launcher:+$launcher }$prefix/sbin/glusterd --volfile $dir/glusterd.vol -p $dir/run/glusterd.pid \"\$@\""
  write_script "$dir/bin/gluster" "Sends a command to the demo's glusterd." \
    "exec $prefix/sbin/gluster --glusterd-sock=$dir/run/glusterd.socket --log-file=$dir/log/cli.log \"\$@\""
  write_script "$dir/enter" "Runs a command (or a shell) for which gluster means the demo's pool." \
    "export PATH=$dir/bin:\$PATH" "${environment[@]}" 'exec "${@:-bash}"'
}

# Prints the IDs of the demo's daemons. Each has been started with a PID file in $dir, which it may have yet to write.
loopback_daemons() {
  local file words at
  while read -r file; do
    { mapfile -d '' words <"$file"; } 2>/dev/null || continue  # it has ended
    for ((at = 1; at < ${#words[@]}; ++at)); do
      [[ ${words[at - 1]} == @(-p|--pid-file) && ${words[at]} == "$dir"/@(run|state)/*.pid ]] || continue
      file=${file#/proc/}
      echo "${file%/cmdline}"
      break
    done
  done < <(trap - ERR; grep -lsF -- "$dir/" /proc/[0-9]*/cmdline)
}

# glusterd may start a process just before it dies, so this looks again.
stop_loopback_daemons() {
  local pids began=$SECONDS
  while mapfile -t pids < <(loopback_daemons) && [[ ${#pids[@]} -gt 0 ]]; do
    [[ $((SECONDS - began)) -lt 60 ]] || fail "the processes ${pids[*]} do not end; check whether the disk of $dir responds"
    kill -KILL "${pids[@]}" 2>/dev/null || true  # some may have ended meanwhile
    sleep 0.1
  done
}

# The console listens on the loopback address itself, so it needs no relay.
open_console() {
  local port=$(($(<"$dir/port") + 2))
  "$dir/enter" gluster console enable port "$port" >/dev/null
  "$dir/enter" gluster console token add "demo-$(date +%s)" operator
  echo "open https://127.0.0.2:$port/ in a browser, accept the certificate, and log in with this token; Ctrl-C closes the port"
  trap '"$dir/enter" gluster console disable >/dev/null; exit' INT TERM HUP
  while is_running; do sleep 1; done
}
