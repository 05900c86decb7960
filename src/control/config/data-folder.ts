import { existsSync, realpathSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'

/** The default data directory when `--data` is omitted. */
export const defaultDataDirectory = '.ringset'

/** The default folder for `deploy init`. */
export const defaultDeployDirectory = 'deploy'

/** Paths on each machine of a deployment. */
export const installed = {
  config: '/etc/ringset/cluster.yaml',
  secrets: '/etc/ringset/secrets',
  proxy: '/etc/ringset/proxy',
  store: '/etc/ringset/store',
  /** The S3 key of SeaweedFS. */
  storeKey: '/etc/ringset/secrets/seaweedfs-key',
  /** Lists the SeaweedFS machines and holds the nodes' client certificate. */
  storeAccess: '/etc/ringset/secrets/seaweedfs.json',
  revisions: '/etc/ringset/revisions',
  /** A copy of the deployment folder, which only root can read. */
  sources: '/etc/ringset/sources.json',
  /** Contains one directory per release archive. `command` is a link into the current release. */
  programs: '/opt/ringset',
  command: '/usr/local/bin/ringset',
  /** The progress of an unfinished deployment change. */
  change: '/etc/ringset/change.json',
  data: '/var/lib/ringset',
  /** The certificate from ACME, with its key. */
  issued: '/var/lib/ringset-proxy/public.pem'
}

/**
 * The clusters that a command may mean when `--data` is omitted, in order of preference: an `up`
 * cluster's directory, and the `foundDeployment`.
 */
export function foundDataDirectories(): string[] {
  const { configFile, nodesFolder } = dataFolder(defaultDataDirectory)
  const hasOwn = existsSync(configFile) || existsSync(nodesFolder)
  return [hasOwn ? defaultDataDirectory : [], foundDeployment() ?? []].flat()
}

/** The deployment folder in the working directory, or else this machine's installation. */
export function foundDeployment(): string | undefined {
  if (existsSync(dataFolder(defaultDeployDirectory).connectFile)) return defaultDeployDirectory
  return existsSync(installed.config) ? installed.data : undefined
}

/**
 * Paths in a data directory. All processes started by `up` share one directory, whereas a
 * standalone node has its own.
 */
export interface DataFolder {
  readonly root: string
  /** Shared secret of the cluster, which signs connect tokens. */
  readonly secretFile: string
  /** Authenticates the CLI to the control ports. */
  readonly credentialFile: string
  /** The certificate authority and the credentials that it has issued. */
  readonly pkiFolder: string
  /** The certificate authority with its private key. Nodes do not need it. */
  readonly authorityFile: string
  /** The trusted CA certificates, for use with standard tools. */
  readonly trustFile: string
  issuedFile(role: string, name: string): string
  /** The configuration of the processes that `up` started. */
  readonly configFile: string
  /** The processes that `up` started. */
  readonly clusterFile: string
  /** Exists once a single server has run here. It outlives an unmounted node directory. */
  readonly foundedFile: string
  /** Locked while processes are started or stopped. */
  readonly lockFile: string
  /** Locked during a rolling restart or a drill. */
  readonly rollLockFile: string
  /** The changes that a drill on this cluster still has to undo. */
  readonly drillFile: string
  /** The name of the set that an unfinished `set add` has chosen. */
  readonly setAddFile: string
  /** Cursor files and device names of command line clients. */
  readonly clientsFolder: string
  /** The attachments, unless the configuration names another store. */
  readonly filesFolder: string
  /**
   * The state and the commands of the process that generates traffic and faults for the console.
   */
  readonly labFolder: string
  /** The drill reports that the console shows. */
  readonly reportsFolder: string
  /** The default location for the backups that the console creates. */
  readonly backupsFolder: string
  /** In a deployment folder, the file that holds the default for `--connect`. */
  readonly connectFile: string
  /** The progress of an unfinished deployment change. */
  readonly changeFile: string
  /** The folders of the nodes, including those of removed nodes. */
  readonly nodesFolder: string
  /** One node's folder: database and log. */
  nodeFolder(nodeId: string): string
  nodeLogFile(nodeId: string): string
  /** The part of the search index that does not fit in memory. */
  searchFolder(nodeId: string): string
  /** Records where the node's data was last used. */
  placementFile(nodeId: string): string
  /** The first routing table of a restored cluster, in base64. */
  restoredTableFile(nodeId: string): string
  /** The time of the newest backup. */
  lastBackupFile(nodeId: string): string
  /** Daily disk usage samples for the forecast. */
  diskHistoryFile(nodeId: string): string
  /** Records when an unfinalized upgrade started. */
  upgradeFile(nodeId: string): string
}

/** Computes the paths without creating any files. */
export function dataFolder(directory: string): DataFolder {
  const root = realPath(resolve(directory))
  const nodesFolder = join(root, 'nodes')
  const nodeFolder = (nodeId: string) => join(nodesFolder, nodeId)
  const pkiFolder = join(root, 'pki')
  return {
    root,
    secretFile: join(root, 'secret'),
    credentialFile: join(root, 'credential'),
    pkiFolder,
    authorityFile: join(pkiFolder, 'authority.pem'),
    trustFile: join(pkiFolder, 'ca.pem'),
    issuedFile: (role, name) => join(pkiFolder, `${role}-${name}.pem`),
    configFile: join(root, 'config.yaml'),
    clusterFile: join(root, 'cluster.json'),
    connectFile: join(root, 'connect'),
    changeFile: root === realPath(installed.data) ? installed.change : join(root, 'change.json'),
    lockFile: join(root, 'launch.lock'),
    rollLockFile: join(root, 'roll.lock'),
    drillFile: join(root, 'drill.json'),
    setAddFile: join(root, 'set-add'),
    clientsFolder: join(root, 'clients'),
    filesFolder: join(root, 'files'),
    labFolder: join(root, 'lab'),
    reportsFolder: join(root, 'reports'),
    backupsFolder: join(root, 'backups'),
    nodesFolder,
    foundedFile: join(root, 'founded'),
    nodeFolder,
    restoredTableFile: nodeId => join(nodeFolder(nodeId), 'restored-table'),
    lastBackupFile: nodeId => join(nodeFolder(nodeId), 'last-backup'),
    upgradeFile: nodeId => join(nodeFolder(nodeId), 'upgrade'),
    diskHistoryFile: nodeId => join(nodeFolder(nodeId), 'disk-history.json'),
    searchFolder: nodeId => join(nodeFolder(nodeId), 'search'),
    placementFile: nodeId => join(nodeFolder(nodeId), 'placement.json'),
    nodeLogFile: nodeId => join(nodeFolder(nodeId), 'node.log')
  }
}

/**
 * The path of a stored file. Ids are random, so the files are spread evenly over 256 subfolders.
 */
export function storedFilePath(filesFolder: string, id: string): string {
  return join(filesFolder, id.slice(0, 2), id)
}

/** Resolves symbolic links to get a folder's canonical path. The folder need not exist yet. */
function realPath(path: string): string {
  try {
    return realpathSync(path)
  } catch {
    const above = dirname(path)
    return above === path ? path : join(realPath(above), basename(path))
  }
}
