/**
 * The messages that a front end serves, by api number and by name. `npm run docs` lists them: it looks for what the
 * files of this folder export under a message's name.
 * Runs on: front-end threads. Touches: nothing.
 */
import { rowOf } from '../auth/authorize.js'
import type { JsonRules } from '../requests/json-rules.js'
import { checkedSubscribe, checkedSubscribeDecoded, checkedSubscribeFiltered } from './checked-subscribe.js'
import { messages as plainMessages } from './messages.generated.js'
import type { Message, Operation } from './operation.js'

const isOperation = (message: Message): message is Operation => 'run' in message
const opOf = ({ name }: Message): string => name[0]!.toLowerCase() + name.slice(1)

const checked: readonly Message[] = [checkedSubscribe, checkedSubscribeFiltered, checkedSubscribeDecoded]
const messages = plainMessages.map((message) => checked.find(({ name }) => name === message.name) ?? message)

const operations = messages.filter(isOperation)

/** All but Produce and Fetch, by api number. */
export const operationByApi: readonly (Operation | undefined)[] = operations.reduce<(Operation | undefined)[]>(
  (byApi, operation) => {
    byApi[rowOf(operation.name).api] = operation
    return byApi
  },
  [],
)

const onJson = messages.filter(({ json }) => json !== undefined)

/** The same, by their names on streambus.json.v1. */
export const operationByOp: ReadonlyMap<string, Operation> = new Map(
  onJson.filter(isOperation).map((operation) => [opOf(operation), operation]),
)

/** What each request of streambus.json.v1 may hold, by name. */
export const jsonRules: Readonly<Record<string, JsonRules>> = Object.fromEntries(
  onJson.map((message) => [opOf(message), message.json!.rules]),
)
