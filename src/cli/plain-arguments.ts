/**
 * Parses the arguments of a plain `broker` call, which needs none of the other commands.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'

export interface BrokerOptions {
  readonly config?: string
  readonly port?: number
  readonly kafkaPort?: number
  readonly grpcPort?: number
  readonly dataFolder?: string
  readonly tokensFile?: string
  readonly tracingEndpoint?: string
}

/** Returns the `broker` options that map to configuration keys, and override the file and the environment. */
export function overridesOf(options: BrokerOptions): Partial<BrokerConfig> {
  const { port, kafkaPort, grpcPort, dataFolder, tokensFile, tracingEndpoint } = options
  return {
    ...(port === undefined ? {} : { port }),
    ...(kafkaPort === undefined ? {} : { kafkaPort }),
    ...(grpcPort === undefined ? {} : { grpcPort }),
    ...(dataFolder === undefined ? {} : { dataFolder }),
    ...(tokensFile === undefined ? {} : { tokensFile }),
    ...(tracingEndpoint === undefined ? {} : { tracingEndpoint }),
  }
}

/** Returns undefined for anything else, including mistakes, which the full parser must then handle. */
export function parseBrokerArguments(argv: readonly string[]): BrokerOptions | undefined {
  if (argv[0] !== 'broker') return undefined
  const options: { config?: string; port?: number; kafkaPort?: number; grpcPort?: number; dataFolder?: string } = {}
  for (let at = 1; at < argv.length; at++) {
    const match = /^(-c|--config|--port|--kafka-port|--grpc-port|--data-folder)(?:=(.*))?$/s.exec(argv[at]!)
    const [, name, attached] = match ?? []
    const value = attached ?? argv[++at]
    if (name === undefined || value === undefined || value === '' || value.startsWith('-')) return undefined
    if (name === '-c' && attached !== undefined) return undefined
    if (name.endsWith('-port')) {
      if (!isPort(value)) return undefined
      options[name === '--port' ? 'port' : name === '--grpc-port' ? 'grpcPort' : 'kafkaPort'] = Number(value)
    } else options[name === '--data-folder' ? 'dataFolder' : 'config'] = value
  }
  return options
}

/** 0 takes a free port. */
export function isPort(text: string): boolean {
  return /^\d{1,5}$/.test(text) && Number(text) <= 65_535
}
