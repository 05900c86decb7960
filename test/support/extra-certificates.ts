/* Hides NODE_EXTRA_CA_CERTS from the processes of tests, each of which would parse the file. */

const { NODE_EXTRA_CA_CERTS } = process.env
delete process.env.NODE_EXTRA_CA_CERTS

/** The variables of a process that uses a registry, which may be behind a company's proxy. */
export const registryVariables = (): NodeJS.ProcessEnv => ({ ...process.env, NODE_EXTRA_CA_CERTS })
