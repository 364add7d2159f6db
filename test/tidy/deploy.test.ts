/**
 * The files in deploy/ and the container files: alerts and dashboard name metrics and labels that there are, the image
 * runs without rights and opens nothing, its numbers fit the broker's.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { parse } from 'yaml'
import { brokerConfigOf, brokerConfigRows } from '#core/base/config/broker-config.js'
import { type MetricRow, metricRows } from '#core/threads/metrics/metric-table.js'
import { environmentNameOf } from '#src/broker/config/config-variables.js'
import { connectorMetricRows } from '#src/tools/connect/metrics.js'
import { readText } from './source-tree.js'

interface Rule {
  readonly alert: string
  readonly expr: string
  readonly labels: { readonly severity: string }
  readonly annotations: { readonly summary: string; readonly action: string }
}

interface Panel {
  readonly title: string
  readonly description?: string
  readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[]
}

const rows: Readonly<Record<string, MetricRow>> = { ...metricRows, ...connectorMetricRows }
/** What Prometheus adds. */
const scrapeLabels = ['instance', 'job']

/** The row of a series: a histogram has three of them. */
function rowOf(series: string): MetricRow | undefined {
  if (Object.hasOwn(rows, series)) return rows[series]?.type === 'histogram' ? undefined : rows[series]
  const row = rows[series.replace(/_(bucket|sum|count)$/, '')]
  return row?.type === 'histogram' ? row : undefined
}

const seriesIn = (expression: string): string[] => expression.match(/\bstreambus_\w+/g) ?? []

function labelsIn(expression: string): string[] {
  const grouped = [...expression.matchAll(/\bby \(([^)]*)\)/g)].flatMap(([, names]) => names!.split(','))
  const selected = [...expression.matchAll(/[{,]\s*(\w+)\s*(?:=~|!~|!=|=)\s*"/g)].map(([, name]) => name!)
  return [...grouped, ...selected].map((name) => name.trim())
}

/** Names in an expression, or in the texts made of its result, that there are none of. */
function unknownIn(expression: string, texts: readonly string[]): string[] {
  const series = seriesIn(expression)
  const known = new Set(scrapeLabels)
  for (const name of series) {
    for (const label of rowOf(name)?.labels ?? []) known.add(label)
    if (name.endsWith('_bucket')) known.add('le')
  }
  const shown = texts.flatMap((text) =>
    [...text.matchAll(/\{\{\s*(?:\$labels\.)?(\w+)\s*\}\}/g)].map(([, name]) => name!),
  )
  return [
    ...series.filter((name) => rowOf(name) === undefined),
    ...[...labelsIn(expression), ...shown].filter((label) => !known.has(label)),
  ]
}

describe('alerts and dashboard', () => {
  const { groups } = parse(readText('deploy/prometheus/alerts.yml')) as { groups: { rules: Rule[] }[] }
  const rules = groups.flatMap((group) => group.rules)
  const { panels } = JSON.parse(readText('deploy/grafana/dashboard.json')) as { panels: Panel[] }

  it('know what they would find unknown', () => {
    expect(unknownIn('rate(streambus_commits[5m])', [])).to.deep.equal(['streambus_commits'])
    expect(unknownIn('streambus_commit_duration_seconds', [])).to.deep.equal(['streambus_commit_duration_seconds'])
    expect(unknownIn('sum by (le, shard) (streambus_commits_total{kind="x"})', ['{{ $labels.topic }}'])).to.deep.equal([
      'le',
      'kind',
      'topic',
    ])
  })

  for (const { alert, expr, labels, annotations } of rules) {
    it(`${alert} names metrics and labels that there are, and tells what to do`, () => {
      const { summary, action } = annotations
      expect(unknownIn(expr, [summary.replaceAll(/\{\{ \$value[^}]*\}\}/g, ''), action])).to.deep.equal([])
      expect(labels.severity).to.be.oneOf(['critical', 'warning'])
      expect(
        [summary, action].every((text) => text.endsWith('.')),
        'sentences',
      ).to.equal(true)
    })
  }

  it('alert of what hurts', () => {
    const text = rules.map(({ expr }) => expr).join('\n')
    const wanted = [
      'shard_offline',
      'damaged_segments',
      'disk_reserve',
      'journal_used',
      'commit_duration',
      'event_loop_delay',
    ]
    for (const part of [...wanted, 'authentication_failures', 'certificate_expiry']) expect(text).to.contain(part)
  })

  for (const { title, targets = [], description } of panels) {
    if (targets.length === 0) continue
    it(`the panel "${title}" names metrics and labels that there are`, () => {
      for (const { expr, legendFormat } of targets) expect(unknownIn(expr, [legendFormat]), expr).to.deep.equal([])
      expect(description).to.match(/\.$/)
    })
  }
})

describe('the container files', () => {
  const lines = readText('Containerfile').replaceAll('\\\n', ' ').split('\n')
  const last = (word: string): string =>
    [...lines]
      .reverse()
      .find((line) => line.startsWith(`${word} `))!
      .slice(word.length + 1)
  const compose = parse(readText('docker-compose.yml'), { merge: true }) as {
    services: Record<string, Record<string, any>>
    volumes: Record<string, unknown>
  }
  const service = compose.services['streambus']!

  it('run the broker without rights, as a process that hears signals', () => {
    expect(last('USER')).to.match(/^[1-9]\d+:[1-9]\d+$/)
    for (const word of ['ENTRYPOINT', 'CMD']) expect(JSON.parse(last(word))).to.be.an('array')
    expect(JSON.parse(last('ENTRYPOINT'))[0]).to.equal('node')
    expect(last('STOPSIGNAL')).to.equal('SIGTERM')
  })

  it('open nothing: the image brings neither certificates, nor tokens, nor allowInsecure', () => {
    const variables = last('ENV')
      .split(' ')
      .map((pair) => pair.split('=')[0]!)
    expect(variables).to.have.members(['NODE_ENV', 'MALLOC_ARENA_MAX', 'STREAMBUS_HOST', 'STREAMBUS_DATA_FOLDER'])
    expect(service['ports']).to.deep.equal(['127.0.0.1:9400:9400'])
  })

  it('name variables, ports and folders that the broker has', () => {
    const known = Object.keys(brokerConfigRows).map(environmentNameOf)
    for (const name of Object.keys(service['environment'] as object)) expect(known).to.include(name)
    expect(last('EXPOSE')).to.equal(String(brokerConfigOf().port))
    expect(service['volumes']).to.deep.equal([`data:${last('VOLUME')}`])
    expect(Object.keys(compose.volumes)).to.deep.equal(['data-0', 'data-1', 'data-2', 'data'])
    const health = JSON.parse(/CMD (.*)$/.exec(last('HEALTHCHECK'))![1]!) as string[]
    expect(service['healthcheck'].test).to.deep.equal(['CMD', ...health])
  })

  it('give each broker of the cluster its own volume, and publish the address that it advertises on loopback', () => {
    for (const id of [0, 1, 2]) {
      const { environment, ports, volumes, healthcheck } = compose.services[`broker-${id}`]!
      expect(ports).to.deep.equal([`127.0.0.1:${environment.STREAMBUS_ADVERTISED_PORT}:9400`])
      expect(volumes).to.deep.equal([`data-${id}:${last('VOLUME')}`])
      expect(healthcheck).to.deep.equal(service['healthcheck'])
    }
  })

  it('send Kafka clients to the container, or to the port that is published on loopback', () => {
    const { services } = parse(readText('deploy/container/compose.kafka.yml'), { merge: true }) as typeof compose
    expect(services).to.have.keys(Object.keys(compose.services))
    for (const [name, { environment: env, ports }] of Object.entries(services)) {
      expect(Object.keys(brokerConfigRows).map(environmentNameOf)).to.include.members(Object.keys(env))
      expect(env.STREAMBUS_KAFKA_ADVERTISED_ADDRESS).to.equal(name)
      expect(ports).to.deep.equal([`${env.STREAMBUS_KAFKA_EXTERNAL_ADDRESS}:${env.STREAMBUS_KAFKA_EXTERNAL_PORT}`])
      expect(ports[0]).to.match(/^127\.0\.0\.1:/)
    }
  })

  it('give a stop longer than the broker may take', () => {
    expect(Number.parseInt(service['stop_grace_period'] as string) * 1000).to.be.greaterThan(
      brokerConfigOf().shutdownTimeoutMs,
    )
  })
})

describe('the files for Kubernetes', () => {
  const [set, headless, service, budget, policy] = [
    'statefulset',
    'headless-service',
    'client-service',
    'disruption-budget',
    'network-policy',
  ].map((name) => parse(readText(`deploy/kubernetes/${name}.yaml`)))
  const pod = set.spec.template.spec
  const [container] = pod.containers

  it('all select the same pods', () => {
    const matches = [set.spec.selector, budget.spec.selector, policy.spec.podSelector].map((one) => one.matchLabels)
    for (const labels of [...matches, headless.spec.selector, service.spec.selector]) {
      expect(labels).to.deep.equal(set.spec.template.metadata.labels)
    }
  })

  it('let brokers find each other before they are ready', () => {
    expect(set.spec).to.include({ podManagementPolicy: 'Parallel', serviceName: headless.metadata.name })
    expect(headless.spec).to.include({ clusterIP: 'None', publishNotReadyAddresses: true })
  })

  it('take one broker away at a time, and give it time to stop', () => {
    expect(budget.spec.maxUnavailable).to.equal(1)
    expect(set.spec.updateStrategy).to.deep.equal({ type: 'OnDelete' })
    expect(pod.terminationGracePeriodSeconds * 1000).to.be.greaterThan(brokerConfigOf().shutdownTimeoutMs)
  })

  it("use the broker's ports and the image's user, and allow nothing insecure", () => {
    const { port, peerPort } = brokerConfigOf()
    expect(container.ports.map((one: any) => one.containerPort)).to.deep.equal([port, peerPort])
    expect(readText('Containerfile')).to.contain(`USER ${pod.securityContext.runAsUser}:${pod.securityContext.fsGroup}`)
    expect(JSON.stringify(container.env)).not.to.contain('INSECURE')
    expect(pod.enableServiceLinks).to.equal(false)
  })
})
