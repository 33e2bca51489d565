# Bash completion for the gluster command. The words come from `gluster help all`, so they always match the installed
# version. The names of volumes and options come from glusterd.

# Prints the words that may follow "$@". <VOLUME> and <KEY> stand for the names of volumes and options.
_gluster_next() {
  gluster help all 2>/dev/null | awk -v typed="$*" '
    # In "volume stop <VOLNAME> [force] - stop the bricks", words and names have fixed positions up to the first bracket.
    # After it, any word of the syntax line may follow.
    BEGIN { count = split(typed, word, " ") }
    !/^[a-z].* - / { next }
    {
      sub(/ - .*/, "")
      while (match($0, /<[a-z|-]*\|[a-z|-]*>/)) # <start|stop> lists words
        $0 = substr($0, 1, RSTART - 1) "{" substr($0, RSTART + 1, RLENGTH - 2) "}" substr($0, RSTART + RLENGTH)
      sub(/[|]all>/, ",all>")
      gsub(/[][{}()|]/, " & ")
      place = 1
      is_free = 0
      for (i = 1; i <= NF; ++i) {
        if ($i ~ /^[][{}()|]$/) { is_free = 1; continue }
        is_name = $i ~ /[<>A-Z]/
        if (!is_free && place <= count) {
          if (!is_name && $i != word[place]) next
          ++place
          continue
        }
        if ($i ~ /,all>$/) print "all"
        if (tolower($i) ~ /volname/) print "<VOLUME>"
        else if ($i ~ /^(<KEY>|<key|key|option)$/) print "<KEY>"
        else if (!is_name && $i ~ /^[a-z]/) print $i
        if (!is_free) next
      }
    }'
}

_gluster() {
  local current=${COMP_WORDS[COMP_CWORD]} word words=() next
  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    [[ $word == -* ]] || words+=("$word")
  done
  if [[ $current == -* ]]; then
    next='--mode=script --xml --version --help --log-level= --timeout= --remote-host='
  else
    next=$(_gluster_next "${words[@]}" | sort -u)
    [[ $next != *'<VOLUME>'* ]] || next=${next/'<VOLUME>'/$(gluster --mode=script volume list 2>/dev/null)}
    [[ $next != *'<KEY>'* ]] ||
      next=${next/'<KEY>'/$(gluster --mode=script volume set help 2>/dev/null | sed -n 's/^Option: //p')}
  fi
  mapfile -t COMPREPLY < <(compgen -W "$next" -- "$current")
  [[ ${#COMPREPLY[@]} -ne 1 || ${COMPREPLY[0]} != *= ]] || compopt -o nospace 2>/dev/null
}

complete -F _gluster gluster
