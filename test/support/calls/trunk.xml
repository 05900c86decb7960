<?xml version="1.0"?>
<scenario name="A trunk that redirects one call, checks the password and accepts">
  <recv request="INVITE"/>
  <!-- The next request must still arrive here. -->
  <send>
    <![CDATA[
      SIP/2.0 302 Moved Temporarily
      [last_Via:]
      [last_From:]
      [last_To:];tag=redirect
      [last_Call-ID:]
      [last_CSeq:]
      Contact: <sip:+4930123456@127.0.0.1:5071>
      Content-Length: 0
    ]]>
  </send>
  <recv request="ACK"/>
  <recv request="INVITE"/>
  <send>
    <![CDATA[
      SIP/2.0 401 Unauthorized
      [last_Via:]
      [last_From:]
      [last_To:];tag=challenge
      [last_Call-ID:]
      [last_CSeq:]
      WWW-Authenticate: Digest realm="trunk", nonce="5f3a9c"
      Content-Length: 0
    ]]>
  </send>
  <recv request="ACK"/>
  <recv request="INVITE">
    <action>
      <verifyauth assign_to="isValid" username="office" password="the password of the trunk"/>
    </action>
  </recv>
  <send condexec="isValid">
    <![CDATA[
      SIP/2.0 200 OK
      [last_Via:]
      [last_From:]
      [last_To:];tag=answer
      [last_Call-ID:]
      [last_CSeq:]
      Contact: <sip:[local_ip]:[local_port]>
      Content-Type: application/sdp
      Content-Length: [len]

      v=0
      o=trunk 1 1 IN IP4 [local_ip]
      s=-
      c=IN IP4 [media_ip]
      t=0 0
      m=audio [media_port] RTP/AVP 0 126
      a=rtpmap:0 PCMU/8000
      a=rtpmap:126 telephone-event/8000
    ]]>
  </send>
  <recv request="ACK"/>
  <recv request="BYE"/>
  <send>
    <![CDATA[
      SIP/2.0 200 OK
      [last_Via:]
      [last_From:]
      [last_To:]
      [last_Call-ID:]
      [last_CSeq:]
      Content-Length: 0
    ]]>
  </send>
</scenario>
