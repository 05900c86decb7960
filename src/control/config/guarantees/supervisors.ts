/**
 * Supervisor-specific instructions for common operator tasks. Each text is inserted into a remedy
 * sentence.
 */
export interface Advice {
  /** The prefix for running a ringset command in the nodes' environment. */
  readonly ringset: string
  readonly startNode: string
  /** How to restart the nodes after the configuration file has changed. */
  readonly restart: string
  /** How to distribute the configuration to all machines. */
  readonly install: string
  /** How to spread the users over more processes on the same machines. */
  readonly addProcesses: string
  readonly backupLog: string
  readonly proxyState: string
}

const ofSystemd: Advice = {
  ringset: 'ringset',
  startNode: 'start the node with its supervisor, for example with systemctl',
  restart: 'run `ringset node restart`',
  install: 'run `ringset deploy install`',
  addProcesses: 'run `ringset set add --processes set`',
  backupLog: '`journalctl -u ringset-backup` on the machines',
  proxyState: '`systemctl status ringset-proxy` on the machines'
}

const ofContainers: Readonly<Record<string, Advice>> = {
  compose: {
    ringset: 'docker compose exec backup ringset',
    startNode: 'start the node with `docker compose up --detach`',
    restart: 'run `docker compose up --detach --force-recreate` on one machine at a time',
    install:
      'run `ringset deploy update`, copy the folders to the machines, and recreate the containers',
    addProcesses:
      'add a set with its own nodes to cluster.yaml, start them, and run `ringset set add ID -c FILE`',
    backupLog: '`docker compose logs backup` on the machines',
    proxyState: '`docker compose logs proxy` on the machines'
  },
  kubernetes: {
    ringset: 'kubectl exec POD -c backup -- ringset',
    startNode: 'run `kubectl describe pod` to see why its pod is not running',
    restart: 'run `kubectl rollout restart statefulset`, or wait for the running upgrade',
    install: 'wait until Kubernetes has updated the files in all pods',
    addProcesses:
      'restore a backup into a new release with more `cores`, because the layout of an ' +
      'existing release cannot change',
    backupLog: '`kubectl logs POD -c backup`',
    proxyState: '`kubectl logs` for the proxy pods'
  }
}

/** This process's supervisor. The Compose file and the Helm chart set the variable. */
export function ownSupervisor(): string {
  return process.env.RINGSET_SUPERVISOR ?? ''
}

/** @param supervisor `compose` or `kubernetes`. Any other value means systemd. */
export function advice(supervisor: string): Advice {
  return Object.hasOwn(ofContainers, supervisor) ? ofContainers[supervisor]! : ofSystemd
}
