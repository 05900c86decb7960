import { withExample } from '@ringset/operations/cli'
import { emit } from '@ringset/operations/terminal'
import type { Argument, Command, Option } from 'commander'

/**
 * The completion scripts contain no command list. They pass the words up to the cursor to
 * `ringset __complete`, which prints one candidate per line, with a description after a tab.
 * Without candidates they complete file names.
 */
const scripts = {
  bash: `_ringset() {
  local words=() candidate
  # COMP_WORDS would split HOST:PORT and --option=value.
  read -ra words <<<"\${COMP_LINE:0:COMP_POINT}"
  [[ \${COMP_LINE:COMP_POINT-1:1} == ' ' ]] && words+=('')
  COMPREPLY=()
  while IFS=$'\\t' read -r candidate _; do
    COMPREPLY+=("$candidate")
  done < <("\${words[0]/#\\~/$HOME}" __complete "\${words[@]:1}" 2>/dev/null)
}
complete -o default -F _ringset ringset`,
  zsh: `#compdef ringset
_ringset() {
  local -a candidates
  candidates=(\${(f)"$(\${~words[1]} __complete "\${(@)words[2,CURRENT]}" 2>/dev/null)"})
  candidates=("\${(@)candidates/$'\\t'/:}")
  if (( \${#candidates} )); then _describe ringset candidates; else _files; fi
}
if [[ $funcstack[1] == _ringset ]]; then _ringset "$@"; else compdef _ringset ringset; fi`,
  fish: `function __ringset_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l candidates ($words[1] __complete $words[2..-1] "$current" 2>/dev/null)
    if set -q candidates[1]
        printf '%s\\n' $candidates
    else
        __fish_complete_path "$current"
    end
end
complete -c ringset -f -a '(__ringset_complete)'`
}

/**
 * @command completion: print the completion script for bash, zsh or fish
 * @order 260
 */
export function configureCompletion(command: Command): void {
  const shell = command.createArgument('<shell>', 'your shell').choices(Object.keys(scripts))
  withExample(
    command.addArgument(shell),
    'ringset completion bash >> ~/.bashrc',
    'ringset completion zsh >> ~/.zshrc',
    'ringset completion fish > ~/.config/fish/completions/ringset.fish'
  )
  command.action((name: keyof typeof scripts) => {
    emit(process.stdout, `${scripts[name]}\n`)
  })
}

type Candidate = readonly [word: string, description?: string]

/**
 * Returns the output lines of `ringset __complete`. The last word is being typed, and may be empty.
 */
export async function completions(program: Command, words: readonly string[]): Promise<string[]> {
  const typed = words.at(-1) ?? ''
  let command = program
  let pending: Option | undefined
  let operands = 0
  for (const word of words.slice(0, -1)) {
    const next = command.commands.find(command => command.name() === word)
    if (pending !== undefined) pending = undefined
    else if (word.startsWith('-')) {
      pending = command.options.find(
        option => option.required && [option.long, option.short].includes(word)
      )
    } else if (next !== undefined) command = next
    else if (command.commands.length > 0) return []
    else operands++
  }
  const candidates =
    pending === undefined
      ? await candidatesOf(command, operands, typed)
      : (pending.argChoices ?? []).map((word): Candidate => [word])
  return candidates.filter(([word]) => word.startsWith(typed)).map(parts => parts.join('\t'))
}

async function candidatesOf(
  command: Command,
  operands: number,
  typed: string
): Promise<Candidate[]> {
  const help = command.createHelp()
  const { registeredArguments } = command
  const last = registeredArguments.at(-1)
  const argument = registeredArguments[operands] ?? (last?.variadic ? last : undefined)
  if (!typed.startsWith('-')) {
    const commands = help.visibleCommands(command)
    if (commands.length > 0) return commands.map(command => [command.name(), command.description()])
    if (argument !== undefined) return (await valuesOf(command, argument)).map(word => [word])
  }
  return help
    .visibleOptions(command)
    .map(option => [option.long ?? option.short!, option.description])
}

/** The known values of an argument. Their modules are loaded only when they are needed. */
async function valuesOf(command: Command, argument: Argument): Promise<readonly string[]> {
  if (argument.argChoices !== undefined) return argument.argChoices
  if (command.name() === 'explain' && argument.name() === 'code') {
    return Object.keys((await import('@ringset/base')).errorCodes)
  }
  if (command.parent?.name() !== 'config' || argument.name() !== 'field') return []
  if (command.name() !== 'explain')
    return (await import('@ringset/control/config')).settableFields()
  const { fieldDocs } = await import('@ringset/control/config')
  return [...new Set(fieldDocs().map(({ field }) => field.replaceAll(/\[[^\]]*\]/g, '')))]
}
