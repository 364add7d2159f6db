/**
 * The completion script for bash. Words are passed to the program as arguments and never evaluated, so Tab runs nothing
 * from the line. It needs only bash, not the bash-completion package.
 * Runs on: main. Touches: nothing.
 */

/**
 * `name` is the command as typed, which bash finds in the PATH. `:4` ends a list without files, and `:0` asks for
 * files.
 */
export function bashScript(name: string): string {
  const complete = `_${name.replaceAll('-', '_')}_complete`
  return `# bash completion for ${name}
${complete}() {
    local line
    COMPREPLY=()
    while IFS= read -r line; do
        case "$line" in
            :4) compopt +o default +o bashdefault ;;
            :*) ;;
            *) COMPREPLY+=("\${line%%$'\\t'*}") ;;
        esac
    done < <(${name} complete -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o bashdefault -o default -F ${complete} ${name}
`
}
