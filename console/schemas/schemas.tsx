/**
 * The page "Schemas": the subjects, their versions, and what each version has changed.
 * Runs on: browsers. Touches: the registry.
 */
import type { JSX } from 'preact'
import { visible } from '#core/base/text/safe-text.js'
import type { Reference } from '#core/wire/schemas/registry-rows.js'
import { address, hrefOf, keep } from '../frame/address.js'
import { Answered, Title } from '../parts/notice.js'
import { Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { countOf } from '../words.js'
import { askSubjects } from './registry.js'

interface Difference {
  readonly version: number
  readonly from: number
  readonly versions: readonly number[]
  readonly id: number
  readonly schemaType: string
  readonly compatibilityLevel: string
  readonly references: readonly Reference[]
  readonly lines: readonly string[]
}

const maxShown = 500
const refreshMs = 5000

export function Schemas(): JSX.Element {
  const [, subject] = address.value.path
  return subject === undefined ? <Subjects /> : <Subject subject={subject} />
}

function Subjects(): JSX.Element {
  const search = address.value.query.get('q') ?? ''
  const asked = useAnswer((_client, signal) => askSubjects<string[]>('', signal), '', refreshMs)
  const found = asked.answer.value.value?.filter((one) => one.includes(search))
  return (
    <>
      <Title
        text="Schemas"
        facts={found && `${found.length > maxShown ? `${maxShown} of ` : ''}${countOf(found.length, 'subject')}`}
      >
        <input
          type="search"
          id="filter"
          class="search"
          placeholder="Subject  /"
          aria-label="Subject"
          autocomplete="off"
          spellcheck={false}
          value={search}
          onInput={(event) => keep('q', event.currentTarget.value)}
        />
      </Title>
      <Answered of={asked} what="The subjects">
        {() => (
          <Table
            label="Subjects"
            columns={[['Subject', 'grow name']]}
            rows={found!.slice(0, maxShown).map((one) => [
              <a key="" href={hrefOf(['schemas', one])}>
                {one}
              </a>,
            ])}
          />
        )}
      </Answered>
    </>
  )
}

function Subject({ subject }: { subject: string }): JSX.Element {
  const { query } = address.value
  const path = hrefOf([subject, 'versions', query.get('version') ?? 'latest', 'difference'], {
    from: query.get('from') ?? '',
  })
  const asked = useAnswer((_client, signal) => askSubjects<Difference>(path, signal), path, refreshMs, true)
  const { value } = asked.answer.value
  const choice = (name: 'version' | 'from', label: string): JSX.Element => (
    <label>
      {label}{' '}
      <select value={value![name]} onChange={(event) => keep(name, event.currentTarget.value)}>
        {value!.versions.map((one) => (
          <option key={one}>{one}</option>
        ))}
      </select>
    </label>
  )
  return (
    <>
      <Title text={subject} facts={value && `${value.schemaType}, id ${value.id}, level ${value.compatibilityLevel}`} />
      <Answered of={asked} what="The schema">
        {({ references, lines }) => (
          <>
            <div class="tools">
              {choice('version', 'Version')}
              {choice('from', 'compared with')}
              {references.map((one) => (
                <a key={one.name} href={hrefOf(['schemas', one.subject], { version: `${one.version}` })}>
                  Uses {one.subject}
                </a>
              ))}
            </div>
            <pre tabIndex={0}>
              {lines.map((line, index) => (
                <span
                  key={index}
                  class={line[0] === '+' ? 'read' : line[0] === '-' ? 'bad' : ''}
                >{`${visible(line)}\n`}</span>
              ))}
            </pre>
          </>
        )}
      </Answered>
    </>
  )
}
