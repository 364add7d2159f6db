/**
 * Parses the arguments of a plain `broker` call, which needs none of the other commands.
 * Runs on: main. Touches: nothing.
 */
import { parseArgs } from 'node:util'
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

const plainOptions = {
  config: { type: 'string', short: 'c', key: 'config' },
  port: { type: 'string', key: 'port' },
  'kafka-port': { type: 'string', key: 'kafkaPort' },
  'grpc-port': { type: 'string', key: 'grpcPort' },
  'data-folder': { type: 'string', key: 'dataFolder' },
} as const

/** Returns undefined for anything else, including mistakes, which the full parser must then handle. */
export function parseBrokerArguments(argv: readonly string[]): BrokerOptions | undefined {
  if (argv[0] !== 'broker') return undefined
  try {
    const { tokens } = parseArgs({ args: argv.slice(1), options: plainOptions, tokens: true })
    const options: Record<string, string | number> = {}
    for (const token of tokens) {
      if (token.kind !== 'option' || token.value === '') return undefined
      const { key } = plainOptions[token.name]
      const isNumber = token.name.endsWith('port')
      if (isNumber && !isPort(token.value)) return undefined
      options[key] = isNumber ? Number(token.value) : token.value
    }
    return options
  } catch {
    return undefined
  }
}

/** 0 takes a free port. */
export function isPort(text: string): boolean {
  return /^\d{1,5}$/.test(text) && Number(text) <= 65_535
}
