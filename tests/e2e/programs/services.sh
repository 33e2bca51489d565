#!/bin/bash
# Takes the place of systemctl and service on a test's host, which has no systemd.
set -eu

# Each host's services have a pid namespace, because CTDB ends processes by their names.
start_ctdb() {
  mkdir -p /run/ctdb /run/ganesha /run/rpcbind /run/samba
  # A test must not take the processors from the rest of the machine.
  printf '[legacy]\nrealtime scheduling = false\n' >>/etc/ctdb/ctdb.conf
  printf '[logging]\nlocation = file:/var/log/glusterfs/ctdb.log\n' >>/etc/ctdb/ctdb.conf
  unshare --pid --fork --mount-proc bash -c 'rpcbind; ctdbd; sleep infinity & wait' \
    </dev/null >/var/log/glusterfs/services.log 2>&1 &
  echo $! >/run/services.pid
}

stop() {
  start-stop-daemon --stop --quiet --oknodo --retry TERM/10/KILL/10 --remove-pidfile --pidfile "$1"
}

case $* in
  'disable --now smbd nfs-ganesha') ;;
  'enable --now ctdb') start_ctdb ;;
  'smbd start') smbd --daemon --log-basename /var/log/glusterfs ;;
  'smbd stop') stop /run/samba/smbd.pid ;;
  'nfs-ganesha start') ganesha.nfsd -L /var/log/glusterfs/ganesha.log -p /run/ganesha/pid ;;
  'nfs-ganesha stop') stop /run/ganesha/pid ;;
  *) echo "$0: the test does not know the request '$*'" >&2 && exit 1 ;;
esac
