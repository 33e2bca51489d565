# shellcheck shell=bash
# Creates the volume, and kills, heals, damages and compares its bricks.
: "${dir?}" "${volume?}" "${type?}" "${bricks?}" "${group?}" "${spare?}" "${copies?}"

start_glusterd() {
  show glusterd "$@" 8<&- 9<&-
  local tries=0 answer
  until answer=$("$dir/enter" gluster volume list 2>&1); do
    [[ $((tries += 1)) -lt 100 ]] || fail "glusterd does not answer: $answer"
    sleep 0.1
  done
}

# shellcheck disable=SC2154 # tools/demo sets `layout`, which may be empty
start_volume() {
  local names number
  for ((number = 1; number <= bricks; ++number)); do names+=("${address?}:$dir/brick/b$number"); done
  show gluster --mode=script volume create "$volume" "${layout[@]}" "${names[@]}" force
  [[ -z ${options-} ]] || show gluster volume set "$volume" "${options[@]}"
  show gluster --mode=script volume start "$volume"
  show gluster volume bitrot "$volume" enable
}

# Reads every file through a new client, and compares it with what was written.
verify_anew() {
  if [[ ${form?} == s3 ]]; then download_anew; else mount_anew; fi
}

# Of a mount or a brick, but for what the brick keeps for itself.
checksums() {
  (cd "$1" && find . -path ./.glusterfs -prune -o -type f -print0 | sort -z | xargs -0 sha256sum)
}

kill_brick() {
  show kill -KILL "$("$dir/enter" bash -c "cat ${run_dir?}/vols/$volume/*-$1.pid")"
}

bring_back_brick() {
  echo "the other bricks have recorded which files b2 has missed, and self-heal copies them when it returns"
  show gluster volume heal "$volume" info summary
  show gluster --mode=script volume start "$volume" force
  echo "waiting for self-heal"
  local began=$SECONDS
  until [[ $("$dir/enter" gluster volume heal "$volume" info | awk '/^Number of entries/ {n += ($4 == 0)} END {print n}') -eq $bricks ]]; do
    [[ $((SECONDS - began)) -lt 300 ]] || fail "not healed after 300 s: $("$dir/enter" gluster volume heal "$volume" info)"
    sleep 0.5
  done
  show gluster volume heal "$volume" info
  echo "no entries are left to heal; b2 has caught up in $((SECONDS - began)) s"
  # What lost its name while the brick was away is set aside there, and removed after the heal.
  while compgen -G "$dir/brick/b?/.glusterfs-anonymous-inode-*/*" >/dev/null; do
    [[ $((SECONDS - began)) -lt 300 ]] || fail "heal has not cleaned up after 300 s"
    sleep 0.5
  done
}

# Changes a byte behind the back of a brick, as a failing disk would.
corrupt_block() {
  local copy good began=$SECONDS
  copy=$(find "$dir"/brick/b?/"${large?}" -size +0 -print -quit)
  good=$(sha256sum <"$copy")
  dd if="$copy" bs=1 skip=100000 count=1 status=none | LC_ALL=C tr '\0-\377' '\1-\377\0' |
    dd of="$copy" bs=1 seek=100000 conv=notrunc status=none
  [[ $(sha256sum <"$copy") != "$good" ]] || fail "$copy is unchanged"
  echo "changed one byte of $copy, as a failing disk might"
  verify_anew
  # The client may have read from other bricks; the scrubber reads all of them.
  show gluster volume bitrot "$volume" scrub-throttle aggressive
  show gluster volume bitrot "$volume" scrub ondemand
  until [[ $(sha256sum <"$copy") == "$good" ]]; do
    [[ $((SECONDS - began)) -lt 300 ]] || fail "$copy is not repaired after 300 s"
    sleep 2
  done
  show gluster volume bitrot "$volume" scrub status | grep .
  echo "Ashlar found the damage by its checksum, and repaired it from the other bricks"
}

# All of a brick that its copies have to agree on: names, kinds, modes, owners, links, bytes, attributes.
# A brick without CAP_SYS_ADMIN has its trusted.* attributes as user.t.*.
picture() {
  cd "$dir/brick/$1" || exit
  find . -path ./.glusterfs -prune -o -printf '%p %y %m %U %G %n %l\n' | sort
  checksums .
  find . -path ./.glusterfs -prune -o -print0 | sort -z |
    xargs -0 getfattr --no-dereference --dump --encoding=hex --match='^((trusted|user\.t)\.gfid|user\.([^t]|t[^.]))'
}

compare_copies() {
  local first brick
  for ((first = 1; first <= bricks; first += group)); do
    (picture "b$first") >"$dir/picture"
    for ((brick = first + 1; brick < first + copies; ++brick)); do
      (picture "b$brick") | diff "$dir/picture" - || fail "brick b$brick differs from brick b$first"
    done
    echo "the bricks b$first to b$((first + copies - 1)) are identical:" \
      "$(find "$dir/brick/b$first" -path '*/.glusterfs' -prune -o -print | wc -l) entries, compared byte by byte"
  done
}

# In each group others die than before, as many as may: what is read then, the healed brick has a part in.
read_without_others() {
  local last number
  for ((last = group; last <= bricks; last += group)); do
    for ((number = 0; number < spare; ++number)); do kill_brick "b$((last - number))"; done
  done
  verify_anew
  show gluster --mode=script volume start "$volume" force
}

# Until the task `$@` is done.
await_moves() {
  local began=$SECONDS status
  until status=$("$dir/enter" gluster volume "$@" status) && [[ $status == *completed* ]]; do
    [[ $status != *failed* && $((SECONDS - began)) -lt 300 ]] || fail "the migration has failed or timed out: $status"
    sleep 0.5
  done
  show gluster volume "$@" status
}

add_and_remove_bricks() {
  show gluster volume add-brick "$volume" "$address:$dir/brick/b4" force
  show gluster volume rebalance "$volume" start
  await_moves rebalance "$volume"
  echo "the new brick has $(find "$dir/brick/b4" -path '*/.glusterfs' -prune -o -type f -size +0 -print | wc -l) files"
  local old=(remove-brick "$volume" "$address:$dir/brick/b1")
  show gluster --mode=script volume "${old[@]}" start
  await_moves "${old[@]}"
  show gluster --mode=script volume "${old[@]}" commit
  local left
  left=$(find "$dir/brick/b1" -path '*/.glusterfs' -prune -o -type f -size +0 -print)
  [[ -z $left ]] || fail "files are left on the removed brick: $left"
  echo "all files have moved off the removed brick"
}

# Shows the parts of the large file, which are the paths `$@` on the bricks.
show_parts() {
  echo "the file 'large' (128M) is stored in these parts, with sizes in MiB:"
  (cd "$dir/brick" && du --block-size=1M "${@#"$dir/brick/"}")
}

# What follows the work on the volume, in every form.
repair_and_verify() {
  if [[ $spare -gt 0 ]]; then
    say "Restarting the killed brick"
    bring_back_brick
    say "Corrupting a block on one brick"
    corrupt_block
  fi
  case "$type" in
    distribute) say "Adding a brick, and removing another"; add_and_remove_bricks ;;
    *disperse) say "Killing other bricks, so that reads depend on the healed one"; read_without_others ;;
    *replicate|arbiter|shard) say "Comparing the copies on the bricks"; compare_copies ;;
  esac
  case "$type" in
    *stripe*) show_parts "$dir"/brick/b*/"$large" ;;
    shard) show_parts "$dir/brick/b1/$large" "$dir"/brick/b1/.shard/* ;;
  esac
  verify_anew
}

show_state() {
  say "Showing the state of the volume"
  show gluster volume info "$volume"
  show gluster volume status "$volume"
  show gluster health || true  # its exit status is the verdict, and bricks that were just started may still heal
  [[ $spare -eq 0 ]] || echo "a warning about a repaired block is expected: the demo corrupted that block on purpose"
}
