/**
 * Adds examples to a command's help, using the name by which the program was invoked.
 * Runs on: main. Touches: nothing.
 */
import type { Command } from 'commander'
import type { CliEnvironment } from '../environment.js'

/** PROGRAM after a pipe is replaced by the program's name too. */
export type Example = readonly [line: string, meaning?: string]

export function examples(command: Command, { name }: CliEnvironment, list: readonly Example[]): void {
  const lines = list.map(([line, meaning]) => {
    const comment = meaning === undefined ? '' : `  # ${meaning}\n`
    return `${comment}  ${name} ${line.replace('| PROGRAM', `| ${name}`)}`
  })
  command.addHelpText('after', `\nExamples:\n${lines.join('\n')}`)
}
