/**
 * Deletes a topic, after showing what will be lost.
 * Runs on: browsers. Touches: the broker.
 */
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { PartitionDetail } from '#core/wire/protocol/codecs.generated.js'
import { go } from '../frame/address.js'
import { client } from '../frame/session.js'
import { ActionDialog } from '../parts/action-dialog.js'
import { usePipeline } from '../store/pipeline.js'
import { countOf, sizeText } from '../words.js'

const maxUsers = 8

export function DeleteTopic({ name, partitions }: { name: string; partitions: readonly PartitionDetail[] }) {
  const count = partitions.reduce((sum, one) => sum + one.highWatermark - one.logStartOffset, 0)
  const sizeBytes = partitions.reduce((sum, one) => sum + one.sizeBytes, 0)
  const neighbours = usePipeline('neighbours', `topic:${name}`).answer.value.value?.nodes ?? []
  const users = neighbours.filter(({ kind }) => kind !== 'topic').map((one) => `${one.kind} ${visibleInLine(one.name)}`)
  const remove = async (): Promise<void> => {
    await client.value!.admin().deleteTopic(name)
    go('/topics')
  }
  return (
    <ActionDialog title={`Delete ${name}`} action="Delete for good" confirm={name} run={remove}>
      <p>
        This deletes {countOf(count, 'record')} ({sizeText(sizeBytes)}). Only a backup can bring them back. Programs
        that read or write the topic get errors from then on.
      </p>
      {users.length > 0 && (
        <p class="warn">
          It is used by {users.slice(0, maxUsers).join(', ')}
          {users.length > maxUsers && ' and others'}.
        </p>
      )}
    </ActionDialog>
  )
}
