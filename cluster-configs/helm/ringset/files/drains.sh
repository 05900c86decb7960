# Keeps nginx away from the nodes of drained zones: see docs/operate/zones.md of ringset.
# The proxy.sh of the chart and that of a machine include this file. They set `source`, the folder
# with nginx.conf, and `result`, the file that nginx reads.

# The ids of the drained nodes.
drained=$result.drained

# A filter for nginx.conf. The servers of drained nodes become backups, or `down` in an upstream
# with `hash`, which allows no backups. If only backups remain, they take the first place.
mark_drained() {
  awk -v ids=" $(cat "$drained" 2>/dev/null) " '
    function is_drained(line, words) { return index(ids, " " words[split(line, words)] " ") > 0 }
    function with(line, flag) { sub(/;/, " " flag ";", line); return line }
    $1 == "upstream" { count = others = firsts = is_hashed = 0 }
    $1 == "hash" { is_hashed = 1 }
    $1 == "server" && $(NF - 1) == "node" {
      lines[++count] = $0
      if (!is_drained($0)) { others++; firsts += ($0 !~ / backup[ ;]/) }
      next
    }
    $1 == "}" {
      for (i = 1; i <= count; i++) {
        line = lines[i]
        if (others && is_drained(line)) {
          if (line !~ / backup[ ;]/) line = with(line, is_hashed ? "down" : "backup")
        } else if (others && !firsts) {
          first = line
          sub(/ backup[^;]*/, "", first)
          print first
        }
        print line
      }
      count = 0
    }
    { print }'
}

# Asks the nodes every two seconds, until nginx ends. It runs `proxy.sh reload` only when the
# drained nodes have changed, because each reload leaves workers for the open connections.
follow_drains() {
  exec 8>"$result.follower"
  flock -n 8 || return 0
  loaded=$(cat "$drained" 2>/dev/null) || true
  known=0
  while sleep 2 && kill -0 "$MAINPID" 2>/dev/null; do
    urls=$(sed -n 's/^# Nodes that know the drained zones: //p' "$source/nginx.conf")
    # A response is the epoch of a routing table, and its drained nodes.
    answers=$(echo "$urls" | xargs -r -n 1 -P 8 curl -q -fs -g --noproxy '*' --max-time 1 |
      grep -E '^[0-9]+( |$)' | sort -rn) || true
    [ -n "$answers" ] || continue
    epoch=$(echo "$answers" | sed 's/ .*//; q')
    ids=$(echo "$answers" | sed -E 's/^[0-9]+ ?//; q')
    # A node that is cut off has an old table. After a restore, all nodes may have a lower epoch.
    [ "$epoch" -ge "$known" ] || [ "$(echo "$answers" | wc -l)" = "$(echo "$urls" | wc -w)" ] || continue
    known=$epoch
    [ "$ids" != "$loaded" ] || continue
    echo "drained nodes: ${ids:-none}" >&2
    echo "$ids" >"$drained" && sh "$source/proxy.sh" reload && loaded=$ids || loaded=unknown:
  done
}
