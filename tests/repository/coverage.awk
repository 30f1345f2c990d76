# Sums a trace in lcov's format (geninfo(1)) for each folder of src. `root` is the project's path, with a slash at its end.
# Each line that never ran goes to the file `missed`, as PATH:LINE.
BEGIN { FS = "[:,]"; printf "" >missed }
/^SF:/ {
  path = substr($0, 4)
  if (index(path, root) == 1) path = substr(path, length(root) + 1)
  folder = match(path, /^src\/[^\/]+/) ? substr(path, 1, RLENGTH) : ""
}
/^DA:/ && folder != "" {
  ++lines[folder]
  if ($3 == 0) {
    print path ":" $2 >missed
  } else {
    ++reached[folder]
    any = 1
  }
}
END {
  if (!any) { print "No line of src has run"; exit 1 }
  for (folder in lines) {
    printf "%-16s %6d of %6d lines, %5.1f %%\n", folder, reached[folder], lines[folder], 100 * reached[folder] / lines[folder] | "sort"
  }
}
