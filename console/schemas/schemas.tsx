/**
 * The page "Schemas": the subjects, their versions, and what each version has changed.
 * Runs on: browsers. Touches: the registry.
 */
import type { JSX } from 'preact'
import { visible } from '#core/base/text/safe-text.js'
import type { Reference } from '#core/wire/schemas/registry-rows.js'
import { address, hrefOf, keep, replace } from '../frame/address.js'
import { may } from '../frame/session.js'
import { Button } from '../parts/button.js'
import { showDialog } from '../parts/dialog.js'
import { Answered, Notice, Title } from '../parts/notice.js'
import { Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { indented, partsOf } from '../topic/json-text.js'
import { countOf } from '../words.js'
import { DeleteSchema, RegisterSchema, type SchemaDraft, topicOf } from './register.js'
import { askRegistry, subjectPath } from './registry.js'
import { subjectCells, subjectColumns, subjectPage } from './subject-list.js'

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

const refreshMs = 5000
/** The registry's codes for a subject that it lacks, and for a version that it lacks or can't parse. */
const [noSubject, noVersion] = [40401, [40402, 42202]]

export function Schemas(): JSX.Element {
  const [, subject] = address.value.path
  return subject === undefined ? <Subjects /> : <Subject subject={subject} />
}

function Subjects(): JSX.Element {
  const { query } = address.value
  const [search, offset] = [query.get('q') ?? '', Math.max(0, Math.floor(Number(query.get('offset'))) || 0)]
  const asked = useAnswer(
    (_client, signal) => subjectPage({ search, offset: `${offset}` }, signal),
    `${offset} ${search}`,
    refreshMs,
    true,
  )
  const found = asked.answer.value.value
  return (
    <>
      <Title text="Schemas" facts={found && countOf(found.total, 'subject')}>
        <input
          type="search"
          id="filter"
          class="search"
          placeholder="Subject  /"
          aria-label="Subject"
          autocomplete="off"
          spellcheck={false}
          value={search}
          onInput={(event) => replace(hrefOf(['schemas'], { q: event.currentTarget.value }))}
        />
        {may('write', 'topic') && (
          <Button look="main" onClick={() => showDialog(<RegisterSchema />)}>
            Register a schema
          </Button>
        )}
      </Title>
      <Answered of={asked} what="The subjects">
        {({ items, total }) =>
          total === 0 ? (
            <Notice
              title={search === '' ? 'There are no schemas yet' : 'No subject matches'}
              text="The subject TOPIC-value has the schemas of a topic’s values."
            />
          ) : (
            <>
              <Table label="Subjects" columns={subjectColumns} rows={items.map(subjectCells)} />
              {items.length < total && (
                <p class="foot">
                  {offset > 0 && <a href={hrefOf(['schemas'], { q: search })}>First page</a>}
                  {offset + items.length < total && (
                    <a href={hrefOf(['schemas'], { q: search, offset: `${offset + items.length}` })}>Next page</a>
                  )}
                </p>
              )}
            </>
          )
        }
      </Answered>
    </>
  )
}

/** Indents JSON without parsing its numbers, whose digits must stay. */
function readable(schema: string): string {
  const parts = partsOf(schema)
  return parts === undefined
    ? schema
    : indented(parts)
        .map(({ text }) => text)
        .join('')
}

function Subject({ subject }: { subject: string }): JSX.Element {
  const { query } = address.value
  const path = hrefOf(['subjects', subject, 'versions', query.get('version') ?? 'latest', 'difference'], {
    from: query.get('from') ?? '',
  })
  const asked = useAnswer((_client, signal) => askRegistry<Difference>(path, { signal }), path, refreshMs, true)
  const { value, error } = asked.answer.value
  const { registryCode = 0 } = (error ?? {}) as { registryCode?: number }
  if (registryCode === noSubject || noVersion.includes(registryCode)) {
    const hasSubject = registryCode !== noSubject
    return (
      <>
        <Title text={subject} />
        <Notice
          title={hasSubject ? 'There is no such version' : `There is no subject ${subject}`}
          text="It may have been deleted, or the link is mistyped."
        >
          <a class="button main" href={hrefOf(hasSubject ? ['schemas', subject] : ['schemas'])}>
            {hasSubject ? 'The latest version' : 'All subjects'}
          </a>
        </Notice>
      </>
    )
  }
  const draft = async (): Promise<string | undefined> => {
    const like = await askRegistry<SchemaDraft>(`${subjectPath(subject)}/versions/${value!.version}`, {}).catch(
      () => undefined,
    )
    if (like === undefined) return 'It can’t be read'
    showDialog(<RegisterSchema subject={subject} like={{ ...like, schema: readable(like.schema) }} />)
    return undefined
  }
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
      <Title text={subject} facts={value && `${value.schemaType}, id ${value.id}, level ${value.compatibilityLevel}`}>
        {value && (
          <Button onClick={draft}>
            {may('write', 'topic', topicOf(subject)) ? 'Check or add a version' : 'Check a version'}
          </Button>
        )}
        {value && may('delete', 'topic', topicOf(subject)) && (
          <Button look="bad" onClick={() => showDialog(<DeleteSchema subject={subject} version={value.version} />)}>
            Delete
          </Button>
        )}
      </Title>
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
