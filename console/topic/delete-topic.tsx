/**
 * Deletes a topic, after showing what will be lost.
 * Runs on: browsers. Touches: the broker.
 */
import type { PartitionDetail } from '#core/wire/protocol/codecs.generated.js'
import { go } from '../frame/address.js'
import { client } from '../frame/session.js'
import { ActionDialog } from '../parts/action-dialog.js'
import { exactText, sizeText } from '../words.js'

export function DeleteTopic({ name, partitions }: { name: string; partitions: readonly PartitionDetail[] }) {
  const count = partitions.reduce((sum, one) => sum + one.highWatermark - one.logStartOffset, 0)
  const sizeBytes = partitions.reduce((sum, one) => sum + one.sizeBytes, 0)
  const remove = async (): Promise<void> => {
    await client.value!.admin().deleteTopic(name)
    go('/topics')
  }
  return (
    <ActionDialog title={`Delete ${name}`} action="Delete for good" confirm={name} run={remove}>
      <p>
        {count === 1 ? '1 record' : `${exactText(count)} records`} ({sizeText(sizeBytes)}) go for good. Programs that
        read or write the topic get errors from then on.
      </p>
    </ActionDialog>
  )
}
