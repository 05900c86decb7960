// Runs clients against the hostile servers of ringset's fuzzer. Each line of the input is a case as
// JSON, and each line of the output reports one attempt of a call.
import 'dart:async';
import 'dart:convert';
import 'dart:io';
import 'dart:math';

import 'package:ringset/ringset.dart';

const retryDelay = Duration(milliseconds: 500);
final sinceProgress = Stopwatch()..start();

Future<void> run(Json fuzzCase, SecurityContext trust, File target) async {
  final client = await RingsetClient.open(
    server: Server(fuzzCase['entry'] as String),
    store: MemoryStore(),
    httpClient: () => HttpClient(context: trust),
  );
  final mustRecover = fuzzCase['mustRecover'] == true;
  final bob = ConversationId.user('bob');
  late final chat = client.chat(bob);
  final calls = <String, Future<Object?> Function()>{
    'signIn': () => client.signIn(user: 'ann'),
    'online': () async {
      final status = await client.status.firstWhere((one) => one.state != ClientState.connecting);
      return status.error == null ? null : throw status.error!;
    },
    'send': () async {
      await chat.send('hello');
      return mustRecover ? client.outbox.firstWhere((all) => all.isEmpty) : null;
    },
    'loadOlder': () => chat.loadOlder(),
    'request': () => client.request('orders.cancel', key: 'key'),
    'upload': () => chat.files.uploadStream(() => Stream.value([1]), name: 'a', sizeBytes: 1),
    'download': () => chat.files.download('a' * 32, target),
    'signOut': client.signOut,
    'close': client.close,
  };
  for (final MapEntry(key: name, value: call) in calls.entries) {
    while (true) {
      var outcome = 'ok';
      try {
        await call();
      } catch (error, stack) {
        // The client wraps an unexpected error of its own as INTERNAL.
        final isCoded =
            error is RingsetException && (error.code != ErrorCode.internal || error.cause == null);
        outcome = isCoded ? error.code.name : '$error\n$stack';
        // The client passes on any code, also a mutated one that the fuzzer does not know.
        if (isCoded && !mustRecover) outcome = ErrorCode.internal.name;
      }
      print(jsonEncode([fuzzCase['seed'], name, outcome]));
      if (outcome == 'ok' && mustRecover) sinceProgress.reset();
      if (outcome == 'ok' || !mustRecover) break;
      await Future<void>.delayed(retryDelay);
    }
  }
}

Future<void> main(List<String> arguments) async {
  final [clockFactor, certificateFile, downloadFile] = arguments;
  final trust = SecurityContext()..setTrustedCertificates(certificateFile);
  // On a slow machine, no request might beat a shortened timeout. So while no client recovers, the
  // timers gradually return to their real speed.
  int factor() => max(1, int.parse(clockFactor) - sinceProgress.elapsed.inSeconds ~/ 2);
  final fasterTimers = ZoneSpecification(
    createTimer: (_, parent, zone, delay, callback) =>
        parent.createTimer(zone, delay ~/ factor(), callback),
  );
  await for (final line in stdin.transform(utf8.decoder).transform(const LineSplitter())) {
    final fuzzCase = jsonDecode(line) as Json;
    final target = File(downloadFile);
    unawaited(runZoned(() => run(fuzzCase, trust, target), zoneSpecification: fasterTimers));
  }
}
