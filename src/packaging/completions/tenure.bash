# Completes the command line of tenure(1) in bash. The program itself says what to offer.
_tenure() {
  local rest=${COMP_LINE:0:COMP_POINT} words=() lines=() i word dashes=0
  # Bash splits words at = and : too. This joins the parts that no space separates.
  for ((i = 0; i <= COMP_CWORD; i++)); do
    if ((i == 0)) || [[ $rest == [[:space:]]* ]]; then words+=(""); fi
    rest=${rest#"${rest%%[![:space:]]*}"}
    word=${rest:0:${#COMP_WORDS[i]}}
    rest=${rest:${#word}}
    words[-1]+=$word
    if ((dashes == 0)) && [[ ${words[-1]} == -- ]]; then dashes=$i; fi
  done
  mapfile -t lines < <("${1/#\~\//$HOME/}" __complete "${words[@]:1}" 2>/dev/null)

  COMPREPLY=()
  case ${lines[0]-} in
    words)
      lines=("${lines[@]:1}")
      COMPREPLY=("${lines[@]%%$'\t'*}")
      if [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == *= ]]; then compopt -o nospace; fi
      ;;
    files) compopt -o default ;;
    directories) compopt -o dirnames ;;
    command)
      if declare -F _command_offset >/dev/null; then  # from the package bash-completion
        _command_offset $((dashes + 1))
      else
        compopt -o default
        if ((COMP_CWORD == dashes + 1)) && [[ $2 != */* ]]; then mapfile -t COMPREPLY < <(compgen -c -- "$2"); fi
      fi
      ;;
  esac
}
complete -F _tenure tenure
