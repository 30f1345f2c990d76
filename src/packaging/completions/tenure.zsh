#compdef tenure
# Completes the command line of tenure(1) in zsh. The program itself says what to offer.
_tenure() {
  local -a lines plain with_value
  local line word program=${(Q)words[1]}
  lines=("${(@f)$(${program/#\~\//$HOME/} __complete "${(@Q)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)}")

  case $lines[1] in
    words)
      for line in $lines[2,-1]; do
        word=${line%%$'\t'*}
        # _describe takes word:description, and removes one level of backslashes.
        line=${word//:/\\:}:${${line#*$'\t'}//\\/\\\\}
        if [[ $word == *= ]]; then with_value+=("$line"); else plain+=("$line"); fi
      done
      _describe argument plain -- with_value -S ''
      ;;
    files) compset -P 1 '--*='; _files ;;
    directories) compset -P 1 '--*='; _files -/ ;;
    command)
      local dashes=${words[(ie)--]}
      shift $dashes words
      (( CURRENT -= dashes ))
      _normal
      ;;
  esac
}

# zsh either loads this file from $fpath as the body of _tenure, or sources it.
if [[ $funcstack[1] == _tenure ]]; then _tenure "$@"; else compdef _tenure tenure; fi
