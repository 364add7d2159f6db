/**
 * Deletes a topic, after showing what will be lost.
 * Runs on: browsers. Touches: the broker.
 */
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { Client } from '#src/client/browser.js'
import { go } from '../frame/address.js'
import { client } from '../frame/session.js'
import { ActionDialog } from '../parts/action-dialog.js'
import { Answered } from '../parts/notice.js'
import { useAnswer } from '../store/answer.js'
import { usePipeline } from '../store/pipeline.js'
import { recordsText, sizeText } from '../words.js'
import { useBackupCheck } from './backup-warning.js'

const maxUsers = 8
/** Records may arrive while the dialog is open. */
const refreshMs = 1000

async function contentsOf(current: Client, name: string, signal: AbortSignal) {
  const admin = current.admin()
  const [count, { partitions }] = await Promise.all([
    admin.countRecords(name, { signal }),
    admin.describeTopic(name, { signal, partial: true }),
  ])
  return { count, sizeBytes: partitions.reduce((sum, one) => sum + Math.max(0, one.sizeBytes), 0) }
}

export function DeleteTopic({ name }: { name: string }) {
  const asked = useAnswer((current, signal) => contentsOf(current, name, signal), name, refreshMs)
  const neighbours = usePipeline('neighbours', `topic:${name}`).answer.value.value?.nodes ?? []
  const users = neighbours.filter(({ kind }) => kind !== 'topic').map((one) => `${one.kind} ${visibleInLine(one.name)}`)
  const backup = useBackupCheck(name)
  const remove = async (signal: AbortSignal): Promise<boolean> => {
    if (!(await backup.isAsShown())) return false
    await client.value!.admin().deleteTopic(name, { signal })
    go('/topics')
    return true
  }
  return (
    <ActionDialog
      title={`Delete ${name}`}
      action="Delete for good"
      confirm={name}
      isDisabled={asked.answer.value.value === undefined || !backup.isKnown}
      run={remove}
    >
      <Answered of={asked} what="The topic's records" rows={2}>
        {({ count, sizeBytes }) => (
          <p role="status">
            This deletes {recordsText(count)} ({sizeText(sizeBytes)}). Programs that read or write the topic get errors
            from then on.
          </p>
        )}
      </Answered>
      {backup.note}
      {users.length > 0 && (
        <p class="warn">
          It is used by {users.slice(0, maxUsers).join(', ')}
          {users.length > maxUsers && ' and others'}.
        </p>
      )}
    </ActionDialog>
  )
}
