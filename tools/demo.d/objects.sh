# shellcheck shell=bash
# Uses the volume through the S3 gateway. The directory local/objects has what the bucket should contain.
: "${dir?}" "${volume?}" "${spare?}"

# Sends requests to the S3 gateway. The key is in a file, so that no process list shows it.
s3_request() {
  "$dir/enter" curl --disable --config "$dir/curlrc" --fail-early "$@"
}

# Repeats the request `$@` until the gateway has started and knows the key.
await_gateway() {
  local began=$SECONDS
  until s3_request "$@" >"$dir/log/s3-request" 2>&1; do
    [[ $((SECONDS - began)) -lt 60 ]] || fail "the S3 gateway does not serve the bucket: $(cat "$dir/log/s3-request")"
    sleep 0.2
  done
}

# Enables the gateway with the words `$@`, and creates a key and a bucket.
start_gateway() {
  local key
  show gluster volume s3 "$volume" enable "$@" http
  echo "# gluster volume s3 $volume key add demo uid 0 gid 0"
  key=$("$dir/enter" gluster volume s3 "$volume" key add demo uid 0 gid 0 | cut -d' ' -f3 | paste -sd:)
  (
    umask 077
    printf '%s\n' silent show-error fail-with-body 'noproxy = "*"' 'aws-sigv4 = "aws:amz:us-east-1:s3"' \
      'header = "x-amz-content-sha256: UNSIGNED-PAYLOAD"' "user = \"$key\"" >"$dir/curlrc"
  )
  show gluster volume s3 "$volume" status
  await_gateway --request PUT "${s3_url?}/demo-bucket"
}

# Uploads 1,000 objects; the brick, if one may, dies after the first 200.
upload_objects() {
  local files=$dir/local/objects/files
  mkdir -p "$files"
  seq 40000 | split -a 3 -d -l 40 - "$files/f"
  echo "uploading 1000 objects with curl"
  s3_request --upload-file "$files/f[000-999]" "$s3_url/demo-bucket/files/" &
  local curl=$!
  if [[ $spare -gt 0 ]]; then
    while kill -0 "$curl" 2>/dev/null && ! compgen -G "$dir/brick/b?/demo-bucket/files/f200" >/dev/null; do sleep 0.05; done
    kill -0 "$curl" 2>/dev/null || fail "curl ended before the brick could be killed"
    kill_brick b2
    echo "killed brick b2 while curl was uploading, as if its server had crashed; the upload continues on the other bricks"
  fi
  wait "$curl" || fail "an upload failed"
  compare_objects
  echo "downloaded all 1000 objects; they match the originals"
}

change_objects() {
  local objects=$dir/local/objects
  s3_request --request DELETE "$s3_url/demo-bucket/files/f[000-049]"
  rm "$objects"/files/f0[0-4]?
  sed -i 's/$/ again/' "$objects"/files/f0[5-9]?
  s3_request --upload-file "$objects/files/f[050-099]" "$s3_url/demo-bucket/files/"
  echo "deleted 50 objects, and replaced 50 others"
  head -c 128M /dev/urandom >"$objects/large"
  s3_request --upload-file "$objects/large" "$s3_url/demo-bucket/large"
  echo "uploaded an object of 128 MiB named 'large'"
}

# Downloads every object that the bucket lists. One page of a listing has room for all of them.
compare_objects() {
  local copies=$dir/local/downloads
  s3_request "$s3_url/demo-bucket" | grep -oP '<Key>\K[^<]*' |
    sed "s|.*|url = \"$s3_url/demo-bucket/&\"\noutput = \"$copies/&\"|" | s3_request --create-dirs --config -
  diff -r "$dir/local/objects" "$copies" || fail "the downloaded objects differ from the uploaded ones"
  rm -r "$copies"
}

download_anew() {
  show gluster --mode=script volume s3 "$volume" disable
  show gluster volume s3 "$volume" enable port "${s3_url##*:}" http
  await_gateway --head "$s3_url/demo-bucket"
  compare_objects
  echo "restarted the gateway to empty its cache: all $(find "$dir/local/objects" -type f | wc -l) objects have the right content"
}

use_through_s3() {
  # Every user of this machine can reach the loopback address.
  show gluster pool secure
  start_volume
  show gluster volume set "$volume" s3.address "${address?}"
  start_gateway port "${s3_url##*:}"
  echo "the bucket $s3_url/demo-bucket is ready after $((SECONDS - began)) s"
  say "Storing objects through the S3 gateway"
  upload_objects
  change_objects
  repair_and_verify
  show_state
}
