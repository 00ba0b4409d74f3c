// SPDX-License-Identifier: MPL-2.0
// The completion scripts for each shell. They fall back to file names when Serai returns no candidates.

/** The shells that completion supports. */
export const shells = ['bash', 'zsh', 'fish'] as const;
/** A shell that completion supports. */
export type Shell = (typeof shells)[number];

const bash = `_serai_complete() {
  local candidate
  COMPREPLY=()
  while IFS= read -r candidate; do
    COMPREPLY+=("$candidate")
  done < <(COMP_LINE="$COMP_LINE" COMP_POINT="$COMP_POINT" "@PROGRAM@" "$1" "$2" "$3" 2>/dev/null)
}
complete -o bashdefault -o default -F _serai_complete serai
`;

const zsh = `_serai_complete() {
  local -a candidates
  candidates=("\${(@f)$(COMP_LINE="\${(j: :)words[1,CURRENT]}" "@PROGRAM@" 2>/dev/null)}")
  if [[ -n "\${candidates[1]}" ]]; then
    compadd -a candidates
  else
    _files
  fi
}
if ! whence compdef >/dev/null; then
  autoload -Uz compinit && compinit
fi
compdef _serai_complete serai
`;

const fish = `function __serai_complete
    set -lx COMP_LINE (commandline -cp)
    set -l candidates ("@PROGRAM@" 2>/dev/null)
    if test (count $candidates) -gt 0
        printf '%s\\n' $candidates
    else
        __fish_complete_path (commandline -ct)
    end
end
complete -c serai -f -a '(__serai_complete)'
`;

const scripts: Readonly<Record<Shell, string>> = { bash, zsh, fish };

/**
 * Returns the completion script for a shell. `program` is the executable that it calls, as a path or a name in
 * PATH.
 */
export function completionScript(shell: Shell, program = 'serai'): string {
  const quoted = program.replace(/["$`\\]/g, '\\$&');
  return scripts[shell].replaceAll('@PROGRAM@', () => quoted);
}
