import '../exception.dart';
import '../generated/types.dart';
import 'account.dart';
import 'transport.dart';

/// The requests of the signed-in user.
final class Calls {
  /// Sends with the tokens of the account.
  Calls(this.server, this.transport, this.account);

  /// The addresses.
  final Server server;

  /// The connections.
  final Transport transport;

  /// The tokens.
  final Account account;

  /// Runs [send] with the header for a token, and once more with a new one if that is refused.
  Future<T> authorized<T>(Future<T> Function(Map<String, String> headers) send) async {
    final token = await account.token();
    try {
      return await send({'authorization': 'Bearer $token'});
    } on RingsetException catch (error) {
      if (!isRefusedSecret(error)) rethrow;
      return await send({'authorization': 'Bearer ${await account.token(refused: token)}'});
    }
  }

  /// One attempt of a method of the server API.
  Future<T> attempt<T>(
    String name,
    Json request,
    T Function(Json) read, {
    String? key,
    Duration timeout = const Duration(seconds: 15),
    Cancellation? cancellation,
  }) async {
    final answer = await authorized(
      (headers) => transport.json(
        'POST',
        Uri.parse('${server.api}/v1/$name'),
        body: request,
        headers: {...headers, 'idempotency-key': ?key},
        timeout: timeout,
        cancellation: cancellation,
      ),
    );
    return readAnswer(answer, read);
  }

  /// A method of the server API, with retries under one key.
  Future<T> api<T>(String name, Json request, T Function(Json) read, {required bool hasEffects}) {
    final key = hasEffects ? randomName() : null;
    return transport.retried(() => attempt(name, request, read, key: key));
  }

  /// An idempotent request to the entry point, with retries.
  Future<T> entry<T>(
    String method,
    String path,
    T Function(Json) read, [
    Json? body,
    Cancellation? cancellation,
  ]) {
    final uri = account.entryUri(path);
    return transport.retried(() async {
      final answer = await authorized(
        (headers) =>
            transport.json(method, uri, body: body, headers: headers, cancellation: cancellation),
      );
      return readAnswer(answer, read);
    });
  }
}
