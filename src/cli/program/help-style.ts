/**
 * How help looks: commands before options, one line each where possible, 80 columns.
 * Runs on: main. Touches: nothing.
 */
import { type Command, Help, type HelpConfiguration, type Option } from 'commander'
import { coloursFor } from '#src/terminal/colours.js'

/** The program's options that the help of each command repeats. */
const repeated: readonly (string | null | undefined)[] = ['--server', '--context', '--json']

type Item = readonly [term: string, description: string]

/** commander strips colours where a stream has none. */
export function helpStyle(): HelpConfiguration {
  const { bold, cyan } = coloursFor({ isTTY: true }, {})
  return {
    showGlobalOptions: true,
    styleTitle: bold,
    styleSubcommandTerm: cyan,
    styleOptionTerm: cyan,
    subcommandTerm: termOf,
    commandUsage: usageOf,
    commandDescription: (command) => sentence(command.description()),
    optionDescription: descriptionOf,
    argumentDescription: ({ description }) => description,
    visibleGlobalOptions: (command) =>
      command.commands.length > 0 ? [] : globalOptions(command).filter(({ long }) => repeated.includes(long)),
    formatHelp,
  }
}

function formatHelp(command: Command, help: Help): string {
  const optionItem = (option: Option): Item => [
    help.styleOptionTerm(help.optionTerm(option)),
    help.optionDescription(option),
  ]
  const commandItem = (one: Command): Item => [
    help.styleSubcommandTerm(help.subcommandTerm(one)),
    help.subcommandDescription(one),
  ]
  const commands = groupsOf(help.visibleCommands(command), (one) => one.helpGroup() || 'Commands:', commandItem)
  const options = groupsOf(help.visibleOptions(command), (one) => one.helpGroupHeading ?? 'Options:', optionItem)
  const common = help.visibleGlobalOptions(command).map(optionItem)
  if (common.length > 0) options.set('Options of all commands:', common)
  const described = help.visibleArguments(command)
  if (described.length > 0) {
    commands.set(
      'Arguments:',
      described.map((one) => [help.argumentTerm(one), help.argumentDescription(one)]),
    )
  }
  return [
    help.boxWrap(help.commandDescription(command), help.helpWidth ?? 80),
    '',
    `${help.styleTitle('Usage:')} ${help.commandUsage(command)}`,
    ...sections(commands, help),
    ...sections(options, help),
    '',
  ].join('\n')
}

/** Formats the sections so that all descriptions start in the same column. */
function sections(groups: ReadonlyMap<string, readonly Item[]>, help: Help): string[] {
  const width = Math.max(0, ...[...groups.values()].flat().map(([term]) => help.displayWidth(term)))
  return [...groups].flatMap(([title, items]) => [
    '',
    help.styleTitle(title),
    ...items.map(([term, text]) => help.formatItem(term, width, text, help)),
  ])
}

/** Groups items by title, in order of first appearance. */
function groupsOf<One>(list: readonly One[], titleOf: (one: One) => string, itemOf: (one: One) => Item) {
  const groups = new Map<string, Item[]>()
  for (const one of list) groups.set(titleOf(one), [...(groups.get(titleOf(one)) ?? []), itemOf(one)])
  return groups
}

/** The program's own help has space only for command names. */
function termOf(command: Command): string {
  if (command.parent?.parent === null) return command.name()
  return [command.name(), ...argumentsOf(command)].join(' ')
}

function usageOf(command: Command): string {
  const path: string[] = []
  for (let of: Command | null = command; of !== null; of = of.parent) path.unshift(of.name())
  const isGroup = command.commands.length > 0 && command.options.length === 0
  const isProgram = command.parent === null
  return [...path, ...(isGroup || isProgram ? ['COMMAND'] : argumentsOf(command)), '[options]'].join(' ')
}

function argumentsOf(command: Command): string[] {
  return command.registeredArguments.map((one) => {
    const name = one.variadic ? `${one.name()}...` : one.name()
    return one.required ? name : `[${name}]`
  })
}

/** A description is lowercase in lists, but a sentence in the command's own help. */
function sentence(text: string): string {
  return text === '' ? '' : `${text[0]!.toUpperCase()}${text.slice(1).replace(/\.$/, '')}.`
}

/** Appends the choices unless the description names them, and the default if there is one. */
function descriptionOf({ description, argChoices = [], defaultValue, defaultValueDescription }: Option): string {
  const isNamed = argChoices.every((choice) => description.includes(choice))
  const text = isNamed ? description : `${description}: ${argChoices.join(', ')}`
  const usual = defaultValueDescription ?? (typeof defaultValue === 'object' ? undefined : defaultValue)
  return usual === undefined || typeof usual === 'boolean' ? text : `${text} (default: ${usual})`
}

function globalOptions(command: Command): Option[] {
  const help = new Help()
  help.showGlobalOptions = true
  return help.visibleGlobalOptions(command).filter(({ long }) => long !== '--version')
}

/** Hides the global options, for commands that contact no broker. */
export function localHelp(command: Command): Command {
  return command.configureHelp({ ...helpStyle(), visibleGlobalOptions: () => [] })
}

/** Shows all global options, for commands that use all of them. */
export function fullHelp(command: Command): Command {
  return command.configureHelp({ ...helpStyle(), visibleGlobalOptions: globalOptions })
}
