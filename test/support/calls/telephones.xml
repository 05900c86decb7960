<?xml version="1.0"?>
<scenario name="Telephones whose numbers have a digit for their behaviour, and their RTP port">
  <recv request="INVITE" rrs="true">
    <action>
      <ereg regexp="sip:(.49[1-5]([0-9]{5}))@" search_in="msg" assign_to="uri,number,port"/>
      <ereg regexp="sip:.492[0-9]{5}@" search_in="msg" assign_to="isBusy"/>
      <ereg regexp="sip:.493[0-9]{5}@" search_in="msg" assign_to="isAway"/>
      <ereg regexp="sip:.494[0-9]{5}@" search_in="msg" assign_to="isBrief"/>
      <ereg regexp="sip:.495[0-9]{5}@" search_in="msg" assign_to="isControlled"/>
      <ereg regexp=".*" search_in="hdr" header="From:" assign_to="from"/>
      <ereg regexp=".*" search_in="hdr" header="To:" assign_to="to"/>
      <ereg regexp="[0-9]+" search_in="hdr" header="CSeq:" assign_to="sequence"/>
      <ereg regexp="[0-9].*" search_in="hdr" header="Session-Expires:" assign_to="timer"/>
      <log message="INVITE [$number] [$timer]"/>
      <log message="call to port [$port] has the id [call_id]"/>
    </action>
  </recv>
  <nop test="isBusy" next="busy"/>
  <send>
    <![CDATA[
      SIP/2.0 180 Ringing
      [last_Via:]
      [last_From:]
      [last_To:];tag=t[call_number]
      [last_Call-ID:]
      [last_CSeq:]
      Content-Length: 0
    ]]>
  </send>
  <nop test="isAway" next="away"/>
  <send>
    <![CDATA[
      SIP/2.0 200 OK
      [last_Via:]
      [last_From:]
      [last_To:];tag=t[call_number]
      [last_Call-ID:]
      [last_CSeq:]
      Contact: <sip:[local_ip]:[local_port]>
      Content-Type: application/sdp
      Content-Length: [len]

      v=0
      o=trunk 1 1 IN IP4 [local_ip]
      s=-
      c=IN IP4 127.0.0.1
      t=0 0
      m=audio [$port] RTP/AVP 8
      a=rtpmap:8 PCMA/8000
    ]]>
  </send>
  <recv request="ACK" test="isBrief" next="brief"/>
  <nop test="isControlled" next="controlled"/>
  <recv request="BYE"><action><log message="BYE [$number]"/></action></recv>
  <send next="end">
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

  <label id="controlled"/>
  <recv request="INFO" next="hang-up"/>

  <label id="brief"/>
  <pause milliseconds="1000"/>
  <label id="hang-up"/>
  <send>
    <![CDATA[
      BYE [next_url] SIP/2.0
      Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch]
      From:[$to];tag=t[call_number]
      To:[$from]
      [last_Call-ID:]
      CSeq: 1 BYE
      Max-Forwards: 70
      Content-Length: 0
    ]]>
  </send>
  <recv response="200" next="end"/>

  <label id="busy"/>
  <send>
    <![CDATA[
      SIP/2.0 486 Busy Here
      [last_Via:]
      [last_From:]
      [last_To:];tag=t[call_number]
      [last_Call-ID:]
      [last_CSeq:]
      Content-Length: 0
    ]]>
  </send>
  <recv request="ACK" next="end"/>

  <label id="away"/>
  <recv request="CANCEL"><action><log message="CANCEL [$number]"/></action></recv>
  <send>
    <![CDATA[
      SIP/2.0 200 OK
      [last_Via:]
      [last_From:]
      [last_To:];tag=t[call_number]
      [last_Call-ID:]
      [last_CSeq:]
      Content-Length: 0
    ]]>
  </send>
  <send>
    <![CDATA[
      SIP/2.0 487 Request Terminated
      [last_Via:]
      [last_From:]
      [last_To:];tag=t[call_number]
      [last_Call-ID:]
      CSeq: [$sequence] INVITE
      Content-Length: 0
    ]]>
  </send>
  <recv request="ACK"/>

  <label id="end"/>
  <nop/>
  <Reference variables="uri"/>
</scenario>
