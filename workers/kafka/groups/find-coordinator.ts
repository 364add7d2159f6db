/**
 * FindCoordinator: names the broker that leads the partition with the state of a group or a transactional id.
 * Runs on: Kafka worker. Touches: metadata, when it creates their topic.
 */
import { groupPartitionOf } from '#core/coordinators/common/group-partition.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import * as messages from '#core/wire/kafka/messages.generated.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { KafkaApi } from '../api.js'
import { failureOf, success } from '../kafka-errors.js'
import { forEachGroup } from './coordinator-client.js'

const keyTypes = { group: 0, transaction: 1 }
const nobody = { nodeId: -1, host: '', port: -1 }

export const findCoordinator: KafkaApi<messages.FindCoordinatorRequest, messages.FindCoordinatorResponse> = {
  message: messages.findCoordinatorMessage,
  async handle({ key: onlyKey, keyType, coordinatorKeys }, call) {
    const { broker, caller, version } = call
    let stateTopic: Promise<TopicImage> | undefined
    const find = async (key: string): Promise<messages.FindCoordinatorResponseCoordinator> => {
      const isGroup = keyType === keyTypes.group
      if (!isGroup && keyType !== keyTypes.transaction) {
        throw new StreamBusError('INVALID_REQUEST', `the key type is ${keyType}; use 0 or 1`)
      }
      broker.services.admission.rights.enforce(caller, rowOf(isGroup ? 'DescribeGroup' : 'ListTransactions'), key)
      const topic = await (stateTopic ??= broker.services[isGroup ? 'groups' : 'transactions'].stateTopic())
      const partition = topic.partitions[groupPartitionOf(key, topic.partitions.length)]!
      const node = broker.leaderOf({ topic, partition }, caller)
      if (node !== undefined) return { key, ...node, ...success }
      caller.lacksLeader()
      throw new StreamBusError('COORDINATOR_NOT_AVAILABLE', 'there is no coordinator yet')
    }
    const keys = version < 4 ? [onlyKey] : coordinatorKeys
    const coordinators = await forEachGroup(call, keys, find, (key, error) => ({
      key,
      ...nobody,
      ...failureOf(error, 'group'),
    }))
    return { throttleTimeMs: 0, ...nobody, ...success, ...coordinators[0], coordinators }
  },
}
