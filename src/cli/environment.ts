/**
 * How the command line was called, and what its global options come to for a command.
 * Runs on: main. Touches: nothing until a command asks for its target.
 */
import type { Command } from 'commander'
import type { CalledBy } from './called-by.js'
import { quoted } from './command-line.js'
import type { GlobalOptions } from './program/global-options.js'
import { resolveTarget, type Target } from './target.js'

/** The same for every command of a process. `name`: what help calls it; `typed`: what messages tell people to type. */
export interface CliEnvironment extends CalledBy {
  /** Answers, summaries and errors as JSON. */
  readonly isJson: boolean
  /** Takes the exit code of a command that ends otherwise than with 0. */
  end(exitCode: number): void
}

/** One run of one command. */
export interface Invocation {
  readonly environment: CliEnvironment
  readonly isJson: boolean
  /** How messages begin a command for the same broker, such as `streambus --server 10.0.0.7:9400`. */
  readonly typed: string
  /** The broker to talk to. Throws USAGE for options that can't be. */
  target(): Target
}

/** A command that is copied from a message must not go to another broker. Secrets are left out. */
export function typedFor(typed: string, options: GlobalOptions): string {
  const flags = [
    ['--server', options.server],
    ['--context', options.context],
    ['--token-file', options.tokenFile],
    ['--tls-ca', options.tlsCa],
    ['--tls-cert', options.tlsCert],
    ['--tls-key', options.tlsKey],
    ['--tls-server-name', options.tlsServerName],
  ] as const
  const given = flags.flatMap(([flag, value]) => (value === undefined ? [] : [flag, quoted(value)]))
  return [typed, ...given].join(' ')
}

export function invocationOf(command: Command, environment: CliEnvironment): Invocation {
  const options = command.optsWithGlobals<GlobalOptions>()
  return {
    environment,
    isJson: environment.isJson,
    typed: typedFor(environment.typed, options),
    target: () => resolveTarget(options, process.env, environment.typed),
  }
}
