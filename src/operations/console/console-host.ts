import {
  type ClusterConfig,
  checkConfigFile,
  dataFolder,
  readCredential
} from '@ringset/control/config'
import { ClusterControl } from '@ringset/control/interface'
import { textOf } from '@ringset/control/machine'
import type { ApiCalls, ApiOperator } from '@ringset/net/rpc'
import type { Administration, NodeParts, RouteHandler } from '@ringset/node/console'
import type { Directory } from '@ringset/services/accounts'
import type { PlannedCall } from '@ringset/services/api'
import type { DoctorOptions } from '#doctor/doctor.ts'
import { placesOf } from '../launch/running-cluster.ts'
import type { ApiAction } from './api/actions.ts'

export interface PlaceOptions {
  readonly parts: NodeParts
  readonly routes: RouteHandler
  readonly directory: Directory
  readonly administration: Administration
  readonly features: DoctorOptions['features']
  readonly dataDirectory: string
  readonly configFile: string
  /** Whether `ringset up` started the nodes. If so, the console can also start and stop them. */
  readonly isLocal: boolean
}

/** The node that serves the console, and its connections to the others. */
export class ConsoleHost {
  readonly parts: NodeParts
  readonly routes: RouteHandler
  readonly directory: Directory
  readonly features: PlaceOptions['features']
  readonly folder
  readonly isLocal: boolean
  readonly configFile: string
  readonly #administration: Administration
  #read: { readonly text: string; readonly config: ClusterConfig } | undefined

  constructor({
    features,
    parts,
    routes,
    directory,
    administration,
    dataDirectory,
    configFile,
    isLocal
  }: PlaceOptions) {
    this.features = features
    this.parts = parts
    this.routes = routes
    this.directory = directory
    this.#administration = administration
    this.folder = dataFolder(dataDirectory)
    this.isLocal = isLocal
    this.configFile = configFile
  }

  /** The server API, for a user whose role the console has checked. */
  async api(name: string, facts: Pick<ApiOperator, 'uid'> = {}): Promise<ApiCalls> {
    const dispatcher = await this.#administration.dispatcher()
    return dispatcher.callsOf({ name, via: 'console', isPerson: true, ...facts })
  }

  async planCall(
    { actor: name, uid }: { readonly actor: string; readonly uid: string | undefined },
    { method, request }: ApiAction
  ): Promise<PlannedCall> {
    const dispatcher = await this.#administration.dispatcher()
    return await dispatcher.plan({ name, uid, via: 'console', isPerson: true }, method, request)
  }

  /** Records who has created a key or a sink. */
  assignCreation(...assignment: Parameters<Administration['assignCreation']>): Promise<void> {
    return this.#administration.assignCreation(...assignment)
  }

  /** Audits a change that is neither an action nor a server API call. */
  audited<T>(actor: string, title: string, work: () => Promise<T>): Promise<T> {
    return this.#administration.audit.record(
      { actor, via: 'console', node: this.parts.node.id, title },
      work
    )
  }

  /**
   * Rereads the configuration file, which may have gained sets and nodes since this node started.
   * An invalid file is ignored.
   */
  fileConfig(): ClusterConfig {
    const text = textOf(this.configFile)
    if (text !== undefined && text !== this.#read?.text) {
      const { value } = checkConfigFile(this.configFile, text)
      const config = value ?? this.#read?.config ?? this.parts.config
      this.#read = { text, config }
    }
    return this.#read?.config ?? this.parts.config
  }

  /** Connects with this node's current certificate. The caller closes the result. */
  connect(options: { timeoutMs?: number; staleAfterMs?: number } = {}): ClusterControl {
    const credential = readCredential(this.parts.secrets.credentialFile)
    const nodes = placesOf(this.fileConfig())
    return new ClusterControl({ nodes, credential, follow: true, timeoutMs: 2_000, ...options })
  }

  async withControl<T>(work: (control: ClusterControl) => Promise<T>): Promise<T> {
    using control = this.connect()
    return await work(control)
  }
}
