/**
 * The options that every command takes, before or after its name.
 * Runs on: main. Touches: nothing.
 */
import type { Command } from 'commander'

export interface GlobalOptions {
  readonly server?: string | undefined
  readonly context?: string | undefined
  readonly token?: string | undefined
  readonly tokenFile?: string | undefined
  readonly tlsCa?: string | undefined
  readonly tlsCert?: string | undefined
  readonly tlsKey?: string | undefined
  readonly tlsServerName?: string | undefined
  readonly json?: boolean
}

export function addGlobalOptions(program: Command): void {
  program
    .option('--server <HOST:PORT,...>', "the broker's address (or STREAMBUS_SERVER; default: 127.0.0.1:9400)")
    .option('--context <CONTEXT>', 'use this saved context (or STREAMBUS_CONTEXT)')
    .option('--token <TOKEN>', "your access token (or STREAMBUS_TOKEN, which other users can't see)")
    .option('--token-file <FILE>', "read the token from FILE, so that other users can't see it")
    .option('--tls-ca <FILE>', 'trust these certificates (or STREAMBUS_TLS_CA)')
    .option('--tls-cert <FILE>', 'your client certificate (or STREAMBUS_TLS_CERT)')
    .option('--tls-key <FILE>', 'the key of your client certificate (or STREAMBUS_TLS_KEY)')
    .option('--tls-server-name <NAME>', "the name to expect in the broker's certificate (or STREAMBUS_TLS_SERVER_NAME)")
    .option('--json', 'print results and errors as JSON')
}

/** Detects `--json` before parsing, so that parse errors are printed as JSON too. */
export function asksForJson(argv: readonly string[]): boolean {
  const end = argv.indexOf('--')
  return (end < 0 ? argv : argv.slice(0, end)).includes('--json')
}
