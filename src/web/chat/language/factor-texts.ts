/**
 * UI strings for two-factor authentication. They are loaded with those screens, and the console
 * uses them too.
 */
export const englishFactorTexts = {
  title: 'Two-factor authentication',
  isOff: 'A passkey or an authenticator app protects your account if your password is stolen.',
  isOn: 'You sign in with your password and a second factor.',
  setUp: 'Set up two-factor authentication',
  manage: 'Manage two-factor authentication',
  password: 'Confirm your password',
  required: 'Your account requires two-factor authentication.',
  signsOut: 'When you add the first one, your other devices are signed out.',
  prove: 'Verify your identity.',
  lost: 'No second factor and no recovery code? An administrator can reset them.',
  usePasskey: 'Use a passkey',
  anyCode: 'Code from your app, or recovery code',
  appCode: 'Code from your app',
  recoveryCode: 'Recovery code',
  confirm: 'Confirm',
  cancel: 'Cancel',
  done: 'Done',
  kinds: { passkey: 'Passkey', totp: 'Authenticator app' },
  addPasskey: 'Add a passkey',
  addApp: 'Add an authenticator app',
  replaceApp: 'Replace the authenticator app',
  remove: 'Remove',
  scan: 'Scan this code with your authenticator app, or enter the key below.',
  qrCode: 'QR code',
  newCodes: (left: number) => `New recovery codes (${left} left)`,
  newCodesWarning: 'Your present recovery codes will stop working.',
  replaceCodes: 'Replace the codes',
  removalWarning: (kind: string) => `${kind}: you will no longer be able to sign in with it.`,
  lastRemovalWarning:
    'This is your last second factor. Your password alone will then sign you in, and your recovery codes will stop working.',
  turnOff: 'Turn off two-factor authentication',
  saveCodes:
    'Keep these recovery codes in a safe place. Each one replaces your second factor once. They are not shown again.',
  saved: 'I have saved them',
  discardCodes: 'Your recovery codes are not shown again. Close them anyway?',
  noPasskey: 'The passkey was not used. Try again, or choose another way.',
  otherAddress: (origins: string) =>
    `Your passkey was added at ${origins}, and works only there. Open that address, or enter a code.`,
  wrongClock: 'Your phone’s clock seems to be wrong. Set it to automatic, then enter a new code.',
  errors: {
    SECOND_FACTOR_REFUSED:
      'This code or passkey is wrong, or the code was already used. Try a new code.',
    CODES_PAUSED: 'Too many wrong codes. Try again later, or use a passkey or a recovery code.',
    TICKET_EXPIRED: 'This step has expired. Go back, and enter your password again.'
  }
}
export type FactorTexts = typeof englishFactorTexts

export const chineseFactorTexts: FactorTexts = {
  title: '两步验证',
  isOff: '即使密码被盗，通行密钥或验证器应用也能保护你的账号。',
  isOn: '登录时需要密码和第二步验证。',
  setUp: '设置两步验证',
  manage: '管理两步验证',
  password: '确认你的密码',
  required: '你的账号需要设置两步验证。',
  signsOut: '添加第一种验证方式后，其他设备将退出登录。',
  prove: '请验证你的身份。',
  lost: '验证方式和恢复码都丢失了？请联系管理员重置。',
  usePasskey: '使用通行密钥',
  anyCode: '应用中的验证码或恢复码',
  appCode: '应用中的验证码',
  recoveryCode: '恢复码',
  confirm: '确认',
  cancel: '取消',
  done: '完成',
  kinds: { passkey: '通行密钥', totp: '验证器应用' },
  addPasskey: '添加通行密钥',
  addApp: '添加验证器应用',
  replaceApp: '更换验证器应用',
  remove: '移除',
  scan: '请用验证器应用扫描二维码，或输入下方的密钥。',
  qrCode: '二维码',
  newCodes: left => `重新生成恢复码（剩余 ${left} 个）`,
  newCodesWarning: '你现有的恢复码将失效。',
  replaceCodes: '更换恢复码',
  removalWarning: kind => `${kind}：你将无法再用它登录。`,
  lastRemovalWarning: '这是你最后一种验证方式。移除后仅凭密码即可登录，恢复码也将失效。',
  turnOff: '关闭两步验证',
  saveCodes: '请妥善保存这些恢复码。每个恢复码可代替第二步验证一次，之后不会再显示。',
  saved: '我已保存',
  discardCodes: '恢复码之后不会再显示。仍要关闭吗？',
  noPasskey: '未能使用通行密钥。请重试或选择其他方式。',
  otherAddress: origins =>
    `你的通行密钥是在 ${origins} 添加的，只能在该地址使用。请打开该地址，或输入验证码。`,
  wrongClock: '此验证码不属于当前时间。请将手机设为自动设置时间，再输入新的验证码。',
  errors: {
    SECOND_FACTOR_REFUSED: '验证码或通行密钥无效，或验证码已被使用。请输入新的验证码。',
    CODES_PAUSED: '验证码错误次数过多。请稍后再试，或使用通行密钥或恢复码。',
    TICKET_EXPIRED: '此步骤已过期，请返回并重新输入密码。'
  }
}
