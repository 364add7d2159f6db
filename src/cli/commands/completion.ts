/**
 * `completion SHELL` prints the script for a shell. `complete -- WORDS` is what that script calls on each Tab.
 * Runs on: main. Touches: stdout; the broker and the file of contexts, when their names are asked for.
 */
import { script, ShellCompDirective } from '@bomb.sh/tab'
import type { Command } from 'commander'
import { aliasOf } from '#core/base/text/name-alias.js'
import { type Admin, type CallOptions, connect } from '#src/client/index.js'
import { bashScript } from '../bash-completion.js'
import { completionsFor } from '../completions.js'
import { readContexts } from '../contexts.js'
import type { Invocation } from '../environment.js'
import { connectOptionsOf } from '../target.js'

/** Nobody waits longer for a completion. After this timeout, no names are offered. */
const namesTimeoutMs = 500

export function printScript(shell: string, { environment }: Invocation): void {
  const { name } = environment
  if (shell === 'bash') process.stdout.write(bashScript(name))
  else script(shell, name, name)
}

/**
 * Prints a line per completion, then the directive for the shell. Never fails, because a shell shows no errors on Tab.
 */
export async function printCompletions(program: Command, words: readonly string[], target: Invocation): Promise<void> {
  const sources = {
    topics: () => namesOf(target, async (admin, options) => (await admin.listTopics(options)).map(({ name }) => name)),
    groups: () =>
      namesOf(target, async (admin, options) => (await admin.listGroups(options)).map(({ group }) => aliasOf(group))),
    queues: () =>
      namesOf(target, async (admin, options) => (await admin.listQueues(options)).map(({ group }) => group)),
    contexts: () => Promise.resolve(contextNames()),
  }
  const { items, isFile } = await completionsFor(program, words, sources)
  const { ShellCompDirectiveDefault, ShellCompDirectiveNoFileComp } = ShellCompDirective
  const lines = items.map(({ value, description }) => `${value}\t${description}\n`)
  const directive = isFile ? ShellCompDirectiveDefault : ShellCompDirectiveNoFileComp
  process.stdout.write(`${lines.join('')}:${directive}\n`)
}

async function namesOf(
  target: Invocation,
  ask: (admin: Admin, options: CallOptions) => Promise<string[]>,
): Promise<string[]> {
  try {
    const signal = AbortSignal.timeout(namesTimeoutMs)
    const client = await connect({ ...connectOptionsOf(target.target()), connectTimeoutMs: namesTimeoutMs, signal })
    try {
      return await ask(client.admin(), { signal })
    } finally {
      await client.close()
    }
  } catch {
    return []
  }
}

function contextNames(): string[] {
  try {
    return [...readContexts(process.env).byName.keys()]
  } catch {
    return []
  }
}
