# shellcheck shell=bash
# Uses the volume through a mount.
: "${root?}" "${dir?}" "${mnt?}" "${volume?}" "${spare?}"

mount_volume() {
  show mount.glusterfs "${address?}:/$volume" "$mnt"
  mountpoint -q "$mnt" || fail "$mnt is not mounted"
}

mount_anew() {
  umount "$mnt"
  mount_volume
  checksums "$mnt" | cmp - "$dir/checksums" || fail "the files have different checksums after a remount"
  echo "remounted to empty the client's cache: all $(wc -l <"$dir/checksums") files have the right checksums"
}

# Commits the manual and some sources of this tree to a new repository.
prepare_repository() {
  local origin=$dir/local/origin
  mkdir "$origin"
  tar -C "$root" --exclude-tag-all=.ashlar-demo -cf - core docs rpc | tar -xf - -C "$origin"
  git -C "$origin" init -q
  git -C "$origin" -c core.safecrlf=false add -A
  git -C "$origin" -c user.name=demo -c user.email=demo@example.org commit -q -m "Add the manual and the core"
}

# What people do with a file system; every step is checked.
clone_repository() {
  git clone -q --no-local "$dir/local/origin" "$mnt/src"
  git -C "$mnt/src" fsck --strict
  echo "cloned a Git repository of $(git -C "$mnt/src" ls-files | wc -l) files; git fsck finds nothing wrong"
}

# Unpacks 2,000 files. If the volume has redundancy, a brick is killed after the first 200.
unpack_files() {
  local files=$dir/local/files
  mkdir "$files" "$mnt/files"
  (
    cd "$files" || exit
    seq 80000 | split -a 4 -d -l 40 - f
    for folder in {00..99}; do mkdir "$folder" && mv f??"$folder" "$folder"; done
  )
  tar -C "$files" --sort=name -cf "$dir/local/files.tar" .
  echo "unpacking an archive of 2000 files with tar"
  tar -C "$mnt/files" -xf "$dir/local/files.tar" &
  local tar=$!
  if [[ $spare -gt 0 ]]; then
    until [[ -e $mnt/files/10 ]] || ! kill -0 "$tar" 2>/dev/null; do sleep 0.05; done
    kill -0 "$tar" 2>/dev/null || fail "tar was done before the brick could be killed"
    kill_brick b2
    echo "killed brick b2 while tar was writing, as if its server had crashed; tar continues on the other bricks"
  fi
  wait "$tar" || fail "tar failed"
  diff -r "$files" "$mnt/files" || fail "the unpacked files differ from the packed ones"
  echo "unpacked $(find "$mnt/files" -type f | wc -l) files; all match the originals"
}

go_on_working() {
  mv "$mnt/files" "$mnt/renamed"
  rm -r "$mnt/renamed/07"
  echo "renamed their directory, and removed 20 of them"
  git -C "$mnt/src" gc -q
  git -C "$mnt/src" fsck --strict
  echo "ran git gc on the repository; git fsck finds nothing wrong"
  (
    echo 'create table line(number integer primary key, text);'
    for number in $(seq 300); do echo "insert into line values($number, hex(randomblob(200)));"; done
  ) | sqlite3 "$mnt/lines.db"
  [[ $(sqlite3 "$mnt/lines.db" 'pragma integrity_check; select count(*) from line') == $'ok\n300' ]] ||
    fail "the database is damaged"
  echo "wrote an SQLite database in 300 transactions; it passes its integrity check"
  dd if=/dev/urandom of="$mnt/large" bs=1M count=128 conv=fsync status=none
  echo "wrote a file of 128 MiB named 'large'"
  checksums "$mnt" >"$dir/checksums"
}

store_object() {
  local url=${s3_url?}/demo-bucket
  start_gateway
  s3_request --upload-file "$dir/local/files.tar" "$url/archives/files.tar"
  cmp "$dir/local/files.tar" "$mnt/demo-bucket/archives/files.tar" || fail "the file on the mount differs from the uploaded object"
  echo "uploaded $url/archives/files.tar with curl; the mount has it as $mnt/demo-bucket/archives/files.tar"
  echo "written through the mount" >"$mnt/demo-bucket/note.txt"
  [[ $(s3_request "$url/note.txt") == "written through the mount" ]] || fail "the downloaded object differs from the file on the mount"
  echo "wrote $mnt/demo-bucket/note.txt, and downloaded it as an object"
}

use_through_mount() {
  start_volume
  mount_volume
  echo "mounted after $((SECONDS - ${began?})) s"
  say "Running git, tar and SQLite on $mnt"
  clone_repository
  unpack_files
  go_on_working
  repair_and_verify
  say "Storing an object through the S3 gateway"
  store_object
  show_state
  df -h "$mnt"
}
