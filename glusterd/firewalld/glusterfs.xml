<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Ashlar</short>
  <description>The management daemon and the bricks of Ashlar, for other nodes and for clients. The S3 gateway, the console and the metrics have ports of their own.</description>
  <port protocol="tcp" port="24007"/>
  <port protocol="tcp" port="49152-60999"/>
</service>
