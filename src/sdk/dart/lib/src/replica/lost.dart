import 'dart:convert';

import '../generated/types.dart';

const _eraMessages = 0x100000000;

/// Copies from before a reset, of one conversation and oldest first. They are hidden until they are
/// checked; after that, only those remain that the server has lost.
typedef LostCopies = ({bool isChecked, List<Message> messages});

/// The stored form.
String encodeLost(LostCopies copies) =>
    jsonEncode([copies.isChecked, for (final message in copies.messages) message.toJson()]);

/// Reads the result of [encodeLost].
LostCopies decodeLost(String text) {
  final [isChecked, ...messages] = jsonDecode(text) as List<Object?>;
  return (
    isChecked: isChecked as bool,
    messages: [for (final json in messages) Message.fromJson(json as Json)],
  );
}

/// Those of [messages] that the server has lost; null if only an outdated copy answers.
///
/// Two histories share a prefix, so this is a binary search. Usually its first read settles it.
Future<List<Message>?> findLost(
  List<Message> messages,
  Future<ListMessagesResponse> Function(int msgid) readFrom,
) async {
  var (low, high) = (0, messages.length);
  for (var i = high - 1; low < high; i = (low + high) ~/ 2) {
    final Message(:msgid, :atMs) = messages[i];
    final page = await readFrom(msgid);
    if (page.stale) return null;
    final found = page.messages.firstOrNull;
    // Within one era, the server skips only messages that it has deleted on purpose.
    final isSkipped =
        (found?.msgid ?? page.latestMsgid) ~/ _eraMessages > msgid ~/ _eraMessages ||
        page.latestMsgid < msgid;
    if (found?.msgid == msgid ? found?.atMs != atMs : isSkipped) {
      high = i;
    } else {
      low = i + 1;
    }
  }
  return messages.sublist(low);
}
