import 'generated/api.dart';
import 'generated/types.dart';

/// A search that continues by itself.
extension Search on Api {
  /// Calls [Api.searchMessages] until it has [limit] messages, or has searched them all.
  ///
  /// Each event has all results so far, and `searchedToMs` says how far the search has come. Only
  /// the last event can show that nothing was found. If it has a `nextPageToken`, pass that as
  /// [pageToken] for older results. Cancel the subscription to stop the search.
  Stream<SearchMessagesResponse> search({
    String? words,
    String? to,
    String? group,
    String? session,
    int limit = 20,
    String? pageToken,
    String? from,
    bool? hasFiles,
    int? sinceMs,
    int? beforeMs,
  }) async* {
    var found = SearchMessagesResponse(nextPageToken: pageToken, partial: false);
    do {
      final page = await searchMessages(
        words: words,
        to: to,
        group: group,
        session: session,
        limit: limit - found.messages.length,
        pageToken: found.nextPageToken,
        from: from,
        hasFiles: hasFiles,
        sinceMs: sinceMs,
        beforeMs: beforeMs,
      );
      yield found = SearchMessagesResponse(
        messages: [...found.messages, ...page.messages],
        nextPageToken: page.nextPageToken,
        partial: found.partial || page.partial,
        searchedToMs: page.searchedToMs,
      );
    } while (found.nextPageToken != null && found.messages.length < limit);
  }
}
