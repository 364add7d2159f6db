/**
 * The broker's configuration: each value and its source, and editing of those that need no restart.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import type { ConfigRow } from '#core/base/config/config-row.js'
import { clusterSource, runningSource } from '#core/base/config/setting-sources.js'
import { lossOfBrokerConfig } from '#src/client/losses.js'
import { sendChanges } from '#src/client/row-requests.js'
import { useAnswer } from '../store/answer.js'
import { client, may } from '../frame/session.js'
import { ActionDialog } from '../parts/action-dialog.js'
import { Button } from '../parts/button.js'
import { Configuration } from '../parts/configuration.js'
import { showDialog } from '../parts/dialog.js'
import { Answered, Problem } from '../parts/notice.js'
import { settingValues } from '../parts/setting-text.js'

const rows: Readonly<Record<string, ConfigRow>> = brokerConfigRows

async function setForCluster(values: Readonly<Record<string, string>>): Promise<void> {
  const edits = Object.entries(values).map(
    ([name, value]) => ({ table: 'settings', action: 'set', row: { name, value } }) as const,
  )
  await sendChanges(client.value!, edits)
  // A value that was set on this broker alone would hide the one just typed.
  const entries = await client.value!.admin().describeBrokerConfig(Object.keys(values))
  for (const { key, source } of entries) if (source === runningSource) await unset(key, source)
}

function unset(name: string, source: string): Promise<unknown> {
  if (source === runningSource) return client.value!.admin().alterBrokerConfig({ [name]: null })
  return sendChanges(client.value!, [{ table: 'settings', action: 'delete', row: { name, value: '' } }])
}

export function BrokerConfiguration() {
  const asked = useAnswer((current, signal) => current.admin().describeBrokerConfig([], { signal }), '')
  const changes = useSignal<ReadonlyMap<string, string>>(new Map())
  const error = useSignal<unknown>(undefined)
  const isForCluster = useSignal(false)
  /** Null in `values` stands for a setting that `change` removes. */
  const attempt = async (values: () => Record<string, string | null>, change: () => Promise<unknown>) => {
    const apply = () => change().then(asked.again)
    error.value = undefined
    try {
      const loss = await lossOfBrokerConfig(client.value!, values())
      if (loss !== undefined) {
        showDialog(
          <ActionDialog title="Delete backups" action="Save and delete" confirm="backups" run={apply}>
            <p role="status">This deletes {loss}.</p>
          </ActionDialog>,
        )
        return undefined
      }
      await apply()
      return 'Saved'
    } catch (thrown) {
      error.value = thrown
      return undefined
    }
  }
  const typed = () => settingValues(changes.value, rows)
  const save = () =>
    attempt(typed, async () => {
      await (isForCluster.value ? setForCluster(typed()) : client.value!.admin().alterBrokerConfig(typed()))
      changes.value = new Map()
    })
  const remove = (key: string, source: string) =>
    attempt(
      () => ({ [key]: null }),
      () => unset(key, source),
    )
  return (
    <Answered of={asked} what="The configuration">
      {(entries) => (
        <>
          <Configuration
            label="Broker configuration"
            settings={entries
              .filter(({ key }) => key in rows)
              .map(({ key, value, source }) => ({
                name: key,
                row: rows[key]!,
                value,
                isOwn: source !== 'default',
                source,
                below: (source === clusterSource || source === runningSource) && (
                  <p class="unset">
                    <Button onClick={() => remove(key, source)}>
                      {source === clusterSource ? 'Unset for the cluster' : 'Unset on this broker'}
                    </Button>
                  </p>
                ),
              }))}
            changes={may('alterConfigs', 'cluster') ? changes.value : undefined}
            change={(name, value) => {
              changes.value = new Map(changes.value).set(name, value)
            }}
          />
          {may('alterConfigs', 'cluster') && (
            <div class="foot">
              <Button look="main" onClick={save} disabled={changes.value.size === 0}>
                Save
              </Button>
              <label class="check">
                <input
                  type="checkbox"
                  checked={isForCluster.value}
                  onChange={(event) => {
                    isForCluster.value = event.currentTarget.checked
                  }}
                />
                For all brokers
              </label>
              <p class="faint">
                {isForCluster.value
                  ? 'Changes count at once, and after restarts too.'
                  : 'Changes count at once, and until this broker restarts.'}
              </p>
              <Problem error={error.value} />
            </div>
          )}
        </>
      )}
    </Answered>
  )
}
