# For each source file, prints the number of the last header set that the file already includes, and the file's path.
# The first input lists the sets. The other inputs are all files of the project. If a file begins with its own header,
# that header must include the set. This way, a missing include in the header is still detected.
FNR == NR { if (!/^#/) sets[count++] = $0; next }
FNR == 1 { ours[FILENAME] = ""; conditions = FILENAME ~ /\.h$/ ? -1 : 0 }  # skips a header's include guard
/^#if/ { ++conditions }
/^#endif/ { --conditions }
$1 == "#include" && conditions <= 0 { gsub(/[<">]/, "", $2); ours[FILENAME] = ours[FILENAME] " " $2 }

# Returns the path of a header that `file` includes, or its name if it is not a header of the project.
function path(name, file,    i) {
  sub(/[^\/]*$/, "", file)
  if ((file name) in ours) return file name
  for (i = 1; i <= roots; ++i) if ((root[i] name) in ours) return root[i] name
  return name
}

function stem(name) {
  gsub(/^.*\/|\.[a-z]*$/, "", name)
  return name
}

# Puts `file`, and all that it includes, into `read`.
function follow(file,    i, size, names) {
  if (file in read) return
  read[file]
  if (file in ours) size = split(ours[file], names, " ")
  for (i = 1; i <= size; ++i) follow(path(names[i], file))
}

END {
  roots = split("include/ src/ tests/ bench/ examples/", root, " ")
  for (file in ours) {
    if (file !~ /\.cc$/) continue
    split(ours[file], names, " ")
    split("", read)
    follow(stem(names[1]) == stem(file) ? path(names[1], file) : file)
    for (i = count - 1; i >= 0; --i) {
      size = split(sets[i], names, " ")
      for (j = 1; j <= size && names[j] in read; ++j) continue
      if (j > size) { print i, file; break }
    }
  }
}
