import type { NodeFeature } from '@ringset/node/host'
import { errors } from './errors.ts'
import { importRecords } from './records.ts'

/** The import of people and history from Slack. */
export const historyImport: NodeFeature = {
  name: 'import',
  uses: ['slack-format'],
  errors,
  records: importRecords,
  async entry(context) {
    const { handleImportTasks } = await import('./erased-users.ts')
    return () => handleImportTasks(context)
  },
  api: async () => ({ methods: (await import('./methods.ts')).importMethods }),
  async apiTasks(context) {
    const { handleImportTasks } = await import('./erased-users.ts')
    handleImportTasks(context)
    return { collections: [importRecords.write] }
  }
}
