import { language } from './language.ts'

const english = {
  title: 'Call',
  answer: 'Answer',
  answerWithVideo: 'Answer with video',
  decline: 'Decline',
  hangUp: 'Hang up',
  leave: 'Leave',
  close: 'Close',
  mute: 'Mute microphone',
  muted: 'muted',
  speaks: 'speaking',
  camera: 'Camera',
  screen: 'Share screen',
  devices: 'Devices',
  kinds: { audioinput: 'Microphone', videoinput: 'Camera', audiooutput: 'Speaker' },
  play: 'Play sound',
  number: 'Phone number, with + and the country code',
  keypad: 'Keypad',
  listening: 'You can only listen: there is no microphone, or the browser does not allow it.',
  alone: 'No one else is here yet.',
  live: 'Live',
  goLive: 'Everyone in this room will be able to see and hear you.',
  start: 'Start',
  noAnswer: 'No answer',
  noDevice: 'This device is blocked by your browser or in use by another app.',
  states: { starting: 'Starting…', ringing: 'Ringing…', connecting: 'Connecting…' },
  reasons: {
    busy: 'The line is busy.',
    lost: 'The other side no longer responds.',
    stopped: 'The call was stopped.'
  },
  problems: {
    microphone:
      'A phone call needs a microphone. Allow it in the browser. The page must use HTTPS.',
    elsewhere: 'This device is no longer in the call.',
    offline: 'The connection to the network is lost.',
    'no-turn': 'Your networks cannot reach each other. An administrator must set up a TURN server.',
    'turn-unreachable': 'The TURN server cannot be reached. A firewall may block it.',
    'peer-unreachable':
      'The other device cannot be reached. Its network may be down, or block calls.',
    'server-unreachable':
      'The media server cannot be reached. It may be down, or a firewall may block it.'
  },
  errors: {
    CALL_NOT_ALLOWED: 'You are not allowed to make this call. Ask an administrator.',
    CALL_FULL: 'This call is full. Try again when someone has left.',
    MEDIA_FAILED: 'No media server is available. Try again later.'
  }
}

const chinese: typeof english = {
  title: '通话',
  answer: '接听',
  answerWithVideo: '视频接听',
  decline: '拒绝',
  hangUp: '挂断',
  leave: '离开',
  close: '关闭',
  mute: '麦克风静音',
  muted: '已静音',
  speaks: '正在发言',
  camera: '摄像头',
  screen: '共享屏幕',
  devices: '设备',
  kinds: { audioinput: '麦克风', videoinput: '摄像头', audiooutput: '扬声器' },
  play: '播放声音',
  number: '电话号码（含 + 和国家代码）',
  keypad: '拨号键盘',
  listening: '你只能收听：没有麦克风，或浏览器不允许使用。',
  alone: '还没有其他人加入。',
  live: '直播中',
  goLive: '此房间中的所有人都将能看到你并听到你的声音。',
  start: '开始',
  noAnswer: '无人接听',
  noDevice: '浏览器未允许使用此设备，或设备正被其他程序占用。',
  states: { starting: '正在发起…', ringing: '正在呼叫…', connecting: '正在连接…' },
  reasons: { busy: '对方正在通话中。', lost: '对方已无响应。', stopped: '通话已被终止。' },
  problems: {
    microphone: '通话需要麦克风。请在浏览器中允许使用，且页面必须使用 HTTPS。',
    elsewhere: '此设备已不在通话中。',
    offline: '网络连接已断开。',
    'no-turn': '双方网络无法互通，需要管理员配置 TURN 服务器。',
    'turn-unreachable': '无法连接 TURN 服务器，可能被防火墙拦截。',
    'peer-unreachable': '无法连接对方设备，其网络可能已断开或禁止通话。',
    'server-unreachable': '无法连接媒体服务器，它可能已停止或被防火墙拦截。'
  },
  errors: {
    CALL_NOT_ALLOWED: '你无权发起此通话。请联系管理员。',
    CALL_FULL: '此通话人数已满。请等有人离开后再试。',
    MEDIA_FAILED: '没有可用的媒体服务器。请稍后再试。'
  }
}

/** UI strings for calls. They are loaded with their screens. */
export const callTexts = () => ({ en: english, zh: chinese })[language.value]
