import { expect, it } from 'vitest'
import { collections, mayUseRecord, quotaOf } from './collections.ts'
import { exporters, keyIn } from './declaration.ts'
import { featureCollections } from './feature-collections.gen.ts'

/** test/tidy/features.test.ts checks the keys of the features' collections. */
const ofCore = collections.filter(({ name }) =>
  featureCollections.every(other => other.name !== name)
)

it('the stored keys of the collections do not change', () => {
  expect(ofCore.map(collection => keyIn(collection)).join('\n')).toMatchInlineSnapshot(`
    "u/profile/
    u/profile-picture/
    s/profile-change/
    u/wanted-handle/
    s/term-migration/
    s/handle/
    s/person/
    u/account/
    u/user-name/
    s/opaque-uid/
    s/account-list/
    u/local-address/
    u/passkey/
    u/password-change/
    u/factor-proof/
    u/ticket/
    s/provider-session/
    u/known-source/
    s/known-name/
    u/sign-in/
    s/group-labels/
    s/local-labelled-group/
    s/local-team-link/
    u/default-group/
    s/local-open-group/
    s/group-name/
    u/local-deactivation/
    s/retired-uid/
    s/local-pending-notice/
    s/creation-review/
    s/deactivation-change/
    s/deactivation-notice/
    u/local-guest/
    u/guest-change/
    s/group-guest/
    s/informed-set/
    s/local-tenant/
    s/tenant-change/
    s/tenant-notice/
    s/tenant-informed-set/
    u/counted-files/
    s/file/
    s/file-message/
    s/file-session/
    s/file-sweep/
    u/own-file/
    u/file-usage/
    s/import-target/
    s/file-store/
    u/push-devices/
    u/push-subscription/
    u/saved-message/
    u/quiet-hours/
    u/scheduled/
    u/scheduled-part/
    s/permit/
    u/mqtt-session/
    u/mqtt-cursors/
    u/local-entry/
    s/index-change/
    s/audit/
    s/audit-api/
    s/local-audit/
    s/audit-head/
    s/sink-webhook/
    u/own-key/
    s/open-alert/
    s/past-alert/
    s/stopped-task/
    s/receipt/
    s/user-receipt/
    s/revocation/
    s/revocation-count/"
  `)
  expect(new Set(collections.map(({ name }) => name)).size).toBe(collections.length)
})

it.each(exporters)('%s can read what is exported, and no secrets', role => {
  for (const collection of collections) {
    const mayRead = mayUseRecord(role, 'read', keyIn(collection))
    if (typeof collection.export === 'object')
      expect([mayRead, collection.erasure]).toEqual([true, 'owner'])
    if (collection.export === 'secret') expect(mayRead, collection.name).toBe(false)
  }
})

it('the collections of a user have a quota, unless another limit bounds them', () => {
  const unlimited = collections.filter(each => each.scope === 'user' && !quotaOf(keyIn(each)))
  expect(unlimited.map(({ name }) => name)).toEqual(['own-file', 'mqtt-cursors', 'bot-cursor'])
})
