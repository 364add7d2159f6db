/**
 * A topic's configuration: what each setting does, and the command that makes the same change.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import { type ConfigRow } from '#core/base/config/config-row.js'
import { topicConfigRows } from '#core/base/config/topic-config.js'
import { type ConfigLoss, lossOfConfig } from '#src/client/losses.js'
import { client, may } from '../frame/session.js'
import { ActionDialog } from '../parts/action-dialog.js'
import { Button, Command, commandLine } from '../parts/button.js'
import { Configuration } from '../parts/configuration.js'
import { showDialog } from '../parts/dialog.js'
import { checkOnline, useLeaving } from '../parts/leaving.js'
import { Answered, Problem, Notice } from '../parts/notice.js'
import { quoted } from '../parts/quoted.js'
import { settingProblem, settingValue } from '../parts/setting-text.js'
import { refreshAnswers, useAnswer } from '../store/answer.js'
import { recordsText } from '../words.js'
import { useBackupCheck } from './backup-warning.js'
import { DeleteTopic } from './delete-topic.js'
import { TopicError } from './topic-error.js'

const rows: Readonly<Record<string, ConfigRow>> = topicConfigRows
const refreshMs = 5000
const recountMs = 1000

/** Turns "2 d" into "2d", which needs no quotes in a command. */
const withoutSpace = (value: string) => value.replace(/^(\d+) ([A-Za-z]+)$/, '$1$2')

interface LossProps {
  readonly topic: string
  readonly configs: Readonly<Record<string, string>>
  /** It is shown until the dialog has counted again. */
  readonly first: ConfigLoss
  apply(signal: AbortSignal): Promise<void>
}

function ConfirmLoss({ topic, configs, first, apply }: LossProps) {
  const { value, error } = useAnswer(
    async (current) => (await lossOfConfig(current, topic, configs)) ?? { ...first, records: 0, isExact: true },
    topic,
    recountMs,
  ).answer.value
  const loss = value ?? first
  const backup = useBackupCheck(topic)
  return (
    <ActionDialog
      title={`Change ${topic}`}
      action="Save and delete"
      confirm={topic}
      isDisabled={!backup.isKnown}
      run={async (signal) => (await backup.isAsShown()) && apply(signal)}
    >
      <p role="status">
        With <span class="code">{loss.causes}</span>, the broker deletes {recordsText(loss)} of this topic, even if a
        group hasn’t read them.
      </p>
      {backup.note}
      <Problem error={error} />
    </ActionDialog>
  )
}

export function TopicConfiguration({ topic }: { topic: string }) {
  const asked = useAnswer(
    (current, signal) => current.admin().describeTopic(topic, { signal, partial: true }),
    topic,
    refreshMs,
  )
  const leaving = useLeaving()
  const changes = useSignal<ReadonlyMap<string, string>>(new Map())
  const error = useSignal<unknown>(undefined)
  const entries = Array.from(changes.value, ([name, text]): [string, string] => [name, settingValue(text, rows[name]!)])
  const wrong = Array.from(changes.value).find(([name, text]) => settingProblem(text, rows[name]!) !== undefined)
  const wanted = Object.fromEntries(entries)
  const apply = async (signal: AbortSignal): Promise<void> => {
    await client.value!.admin().alterTopicConfig(topic, wanted, { signal })
    changes.value = new Map()
    refreshAnswers()
  }
  const save = async (): Promise<string | undefined> => {
    error.value = undefined
    try {
      checkOnline()
      const loss = await lossOfConfig(client.value!, topic, wanted)
      leaving.throwIfAborted()
      if (loss !== undefined) {
        showDialog(<ConfirmLoss topic={topic} configs={wanted} first={loss} apply={apply} />)
        return undefined
      }
      await apply(leaving)
      return 'Saved'
    } catch (thrown) {
      error.value = thrown
      return undefined
    }
  }
  const failure = asked.answer.value.error
  if (failure?.name === 'UNKNOWN_TOPIC_OR_PARTITION') return <TopicError topics={[topic]} error={failure} />
  const mayAlter = may('alterConfigs', 'topic', topic)
  const mayDelete = may('delete', 'topic', topic)
  const options = entries.map(([name, value]) => `--config ${quoted(`${name}=${withoutSpace(value)}`)}`)
  const command = ['topic alter', topic, ...options].join(' ')
  return (
    <Answered of={asked} what="The configuration">
      {({ configs }) => (
        <>
          {Object.keys(configs).length === 0 ? (
            <Notice
              title="You may not see this topic's settings"
              text="Ask the broker's operator for the describeConfigs permission."
            />
          ) : (
            <Configuration
              label="Configuration"
              settings={Object.entries(configs)
                .filter(([name]) => Object.hasOwn(rows, name))
                .map(([name, value]) => {
                  const row = rows[name]!
                  return { name, row, value, isOwn: value !== String(row.defaultValue) }
                })}
              changes={mayAlter ? changes.value : undefined}
              change={(name, value) => {
                changes.value = new Map(changes.value).set(name, value)
              }}
            />
          )}
          {(mayAlter || mayDelete) && (
            <div class="foot">
              {mayAlter && (
                <>
                  <Button look="main" onClick={save} disabled={changes.value.size === 0 || wrong !== undefined}>
                    Save
                  </Button>
                  {changes.value.size === 0 ? (
                    <p class="faint">Nothing restarts. Retention and compaction apply at the broker’s next check.</p>
                  ) : wrong !== undefined ? (
                    <p class="bad">{wrong[0]} has a value that the broker would refuse.</p>
                  ) : (
                    <Command text={commandLine(command)} />
                  )}
                  <Problem error={error.value} />
                </>
              )}
              {mayDelete && (
                <Button look="bad right" onClick={() => showDialog(<DeleteTopic name={topic} />)}>
                  Delete topic
                </Button>
              )}
            </div>
          )}
        </>
      )}
    </Answered>
  )
}
