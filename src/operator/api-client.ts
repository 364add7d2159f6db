/**
 * The official Kubernetes client, with time limits, lasting connections and subresources.
 * Runs on: the operator. Touches: the API server.
 */
import { KubeConfig } from '@kubernetes/client-node/dist/config.js'
import { HttpMethod, type RequestContext, type ResponseContext } from '@kubernetes/client-node/dist/gen/http/http.js'
import { of } from '@kubernetes/client-node/dist/gen/rxjsStub.js'
import { KubernetesObjectApi } from '@kubernetes/client-node/dist/object.js'
import { PatchStrategy } from '@kubernetes/client-node/dist/patch.js'
import { Watch } from '@kubernetes/client-node/dist/watch.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { ApiError, apiVersions, type Kind, type Kubernetes, type Named, type Stored } from './kubernetes.js'
import { apiVersion, type Texts } from './resources.js'

const timeoutMs = 10_000
const fieldManager = 'streambus-operator'

interface Call {
  readonly subresource?: string
  readonly query?: Texts
  readonly contentType?: string
  readonly body?: object
}

/** Exchanges plain JSON. The client's serializer would drop the fields of a podTemplate that it doesn't know. */
class JsonApi extends KubernetesObjectApi {
  private dispatcher: ReturnType<RequestContext['getDispatcher']>

  constructor(configuration: ConstructorParameters<typeof KubernetesObjectApi>[0]) {
    super(configuration)
    configuration.middleware.push({ pre: (request) => of(this.prepared(request)), post: (response) => of(response) })
  }

  /** A target without a name is its collection. */
  async send<Answer extends object>(method: HttpMethod, { kind, metadata }: Named, call: Call = {}): Promise<Answer> {
    const { name, namespace } = metadata
    try {
      const header = { apiVersion: apiVersions[kind], kind, metadata: { name, namespace } }
      const path = await this.specUriPath(header, name === '' ? 'list' : 'read')
      const request = this.configuration.baseServer.makeRequestContext(`${path}${call.subresource ?? ''}`, method)
      for (const [key, value] of Object.entries(call.query ?? {})) request.setQueryParam(key, value)
      request.setHeaderParam('Content-Type', call.contentType ?? 'application/json')
      if (call.body !== undefined) request.setBody(JSON.stringify(call.body))
      return await this.requestPromise<Answer>(request)
    } catch (error) {
      if (error instanceof ApiError || !(error instanceof Error)) throw error
      // The next dispatcher reads the cluster's authority again.
      this.dispatcher = undefined
      // fetch says only that it failed, and gives the reason as the cause.
      const { message } = error.cause instanceof Error ? error.cause : error
      const cause = error.name === 'TimeoutError' ? `no answer in ${timeoutMs / 1000} s` : message
      throw new ApiError(0, `the request to the API server failed: ${cause}`)
    }
  }

  protected override async processResponse<Answer>({ httpStatusCode, body }: ResponseContext): Promise<Answer> {
    const text = await body.text()
    if (httpStatusCode < 300) return JSON.parse(text)
    throw new ApiError(httpStatusCode, text.startsWith('{') ? JSON.parse(text).message : text.trim())
  }

  private prepared(request: RequestContext): RequestContext {
    this.dispatcher ??= request.getDispatcher()
    if (this.dispatcher !== undefined) request.setDispatcher(this.dispatcher)
    request.setHeaderParam('User-Agent', fieldManager)
    request.setSignal(AbortSignal.timeout(timeoutMs))
    return request
  }
}

function apiOf(kubeconfig: string | undefined): [JsonApi, Watch] {
  const config = new KubeConfig()
  try {
    if (kubeconfig === undefined) config.loadFromCluster()
    else config.loadFromFile(kubeconfig)
    return [config.makeApiClient(JsonApi), new Watch(config)]
  } catch (cause) {
    // Further lines quote the file, which holds credentials.
    const [reason] = (cause instanceof Error ? cause.message : '').split('\n')
    const remedy = 'Pass a file in UTF-8 that has a current context.'
    throw new StreamBusError('USAGE', `--kubeconfig ${kubeconfig} can't be used: ${reason}`, { remedy })
  }
}

/** Uses the pod's service account, unless a file is named. */
export function connectToKubernetes(kubeconfig: string | undefined): Kubernetes {
  const [api, watch] = apiOf(kubeconfig)
  const write = async (method: HttpMethod, target: Named, call: Call): Promise<void> => {
    await api.send(method, target, call)
  }
  const collection = (kind: Kind, namespace: string): Named => ({ kind, metadata: { namespace, name: '' } })
  const whole = (manifest: Named): object => ({ apiVersion: apiVersions[manifest.kind], ...manifest })
  const ifSame = ({ metadata: { uid } }: Named): object => ({ preconditions: { uid } })
  const merge = (target: Named, patch: { readonly metadata?: object; readonly status?: object }): Call => ({
    contentType: PatchStrategy.MergePatch,
    body: { ...patch, metadata: { ...patch.metadata, uid: target.metadata.uid } },
  })
  return {
    async get<K extends Kind>(kind: K, namespace: string, name: string) {
      try {
        return await api.send<Stored<K>>(HttpMethod.GET, { kind, metadata: { namespace, name } })
      } catch (error) {
        if (error instanceof ApiError && error.code === 404) return undefined
        throw error
      }
    },
    async list<K extends Kind>(kind: K, namespace: string, labelSelector: string = '') {
      const call = { query: { labelSelector } }
      const { items } = await api.send<{ items: Stored<K>[] }>(HttpMethod.GET, collection(kind, namespace), call)
      return items.map((item) => ({ ...item, kind }))
    },
    watchClusters(namespace, onChange) {
      const path = `/apis/${apiVersion}${namespace && `/namespaces/${encodeURIComponent(namespace)}`}/streambusclusters`
      return new Promise((resolve, reject) => {
        watch
          .watch(
            path,
            { timeoutSeconds: 25 },
            (_, cluster) => onChange(cluster),
            () => resolve(),
          )
          .catch(reject)
      })
    },
    create: (manifest) =>
      write(HttpMethod.POST, collection(manifest.kind, manifest.metadata.namespace), { body: whole(manifest) }),
    apply: (manifest) =>
      write(HttpMethod.PATCH, manifest, {
        contentType: PatchStrategy.ServerSideApply,
        query: { fieldManager, force: 'true' },
        body: whole(manifest),
      }),
    patch: (target, patch) => write(HttpMethod.PATCH, target, merge(target, patch)),
    patchStatus: (target, status) =>
      write(HttpMethod.PATCH, target, { subresource: '/status', ...merge(target, { status }) }),
    delete: (target) => write(HttpMethod.DELETE, target, { body: ifSame(target) }),
    evict: (pod) =>
      write(HttpMethod.POST, pod, {
        subresource: '/eviction',
        body: {
          apiVersion: 'policy/v1',
          kind: 'Eviction',
          metadata: { name: pod.metadata.name },
          deleteOptions: ifSame(pod),
        },
      }),
  }
}
