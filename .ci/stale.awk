# The first input lists the changed files. Each line of the second has a size, a translation unit and the files in it, the
# smallest unit first. Prints the size, the unit, and 1 if the unit is stale or else 0.
FILENAME == ARGV[1] { changed[$0]; if (all != "" && $0 ~ all) every = 1; next }
{ units[count++] = $0 }

END {
  choose("[.]cc$")
  choose("")
  for (unit = 0; unit < count; ++unit) {
    split(units[unit], files, " ")
    print files[1], files[2], (unit in stale) || every
  }
}

# Makes each unit stale that has a changed file of this kind. Without a kind, a file counts only if no stale unit has it.
function choose(kind,    unit, size, i) {
  for (unit = 0; unit < count; ++unit) {
    size = split(units[unit], files, " ")
    for (i = 2; i <= size; ++i) if (files[i] ~ kind && (files[i] in changed) && (kind != "" || !(files[i] in read))) stale[unit]
    if (unit in stale) for (i = 2; i <= size; ++i) read[files[i]]
  }
}
