/**
 * Renders docs/reference/cli.md from the definitions that also produce `--help`.
 * Runs on: documentation tool. Touches: nothing.
 */
import type { Command } from 'commander'
import { buildProgram } from '#src/cli/program.js'

export function renderCli(): string {
  const program = buildProgram({ name: 'streambus', typed: 'streambus', isJson: false, end: () => {} })
  const commands = subcommandsOf(program)
  return [
    '# Commands and options',
    '',
    'Each command prints these options with `--help`, along with examples. [The guide](../using/cli.md) shows the',
    'common tasks, and [Input and output formats](cli-formats.md) covers files, JSON and exit codes.',
    '',
    commands.map((command) => `[${command.name()}](#${command.name()})`).join(', '),
    '',
    '## Options of all commands',
    ...optionList(program),
    ...commands.flatMap((command) => section(command, [])),
  ].join('\n')
}

function subcommandsOf(command: Command): Command[] {
  const visible = command.createHelp().visibleCommands(command)
  return visible.filter((one) => one.name() !== 'help')
}

function section(command: Command, parents: readonly string[]): string[] {
  const help = command.createHelp()
  const path = [...parents, command.name()]
  const usage = help.commandUsage(command).replace(' [options]', '')
  return [
    '',
    `${'#'.repeat(path.length + 1)} ${path.join(' ')}`,
    '',
    `\`${usage}\`: ${escaped(command.description())}`,
    ...optionList(command),
    ...subcommandsOf(command).flatMap((one) => section(one, path)),
  ]
}

function optionList(command: Command): string[] {
  const help = command.createHelp()
  const described = command.registeredArguments.filter(({ description }) => description !== '')
  const options = command.options.filter(({ hidden }) => !hidden)
  const items = [
    ...described.map((one) => `- \`${one.name()}\`: ${escaped(one.description)}`),
    ...options.map((one) => `- \`${one.flags}\`: ${escaped(help.optionDescription(one))}`),
  ]
  return items.length === 0 ? [] : ['', ...items]
}

function escaped(text: string): string {
  return text.replaceAll(/[\\*<]/g, '\\$&')
}
