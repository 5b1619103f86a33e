#cloud-config
# kvd instead of etcd2 on CoreOS. Only the unit's source is new; the etcd2 section is as ever.
# $private_ipv4 and $public_ipv4 may stay as they are: where cloud-config does not replace them, kvd
# does, from COREOS_PRIVATE_IPV4 and COREOS_PUBLIC_IPV4 in /etc/environment, or else with the address
# of the interface that the default route leaves by (KVD_INTERFACE=eth1 in a drop-in chooses another).
coreos:
  etcd2:
    name: node1
    initial-cluster: node1=http://$private_ipv4:2380
    initial-cluster-state: new
    advertise-client-urls: http://$public_ipv4:2379,http://$public_ipv4:4001
    initial-advertise-peer-urls: http://$private_ipv4:2380
    listen-client-urls: http://0.0.0.0:2379,http://0.0.0.0:4001
    listen-peer-urls: http://$private_ipv4:2380,http://$private_ipv4:7001
  units:
    - name: etcd2.service
      command: start
      # The content of Scripts/systemd/etcd2.service goes here.
      content: |
        [Service]
        Type=notify
        TimeoutStartSec=infinity
        WatchdogSec=30s
        User=etcd
        Environment=ETCD_DATA_DIR=/var/lib/etcd2
        Environment=ETCD_NAME=%m
        ExecStart=/opt/bin/kvd
        Restart=on-failure
        RestartPreventExitStatus=0
        KillMode=mixed
        RestartSec=10s
        LimitNOFILE=65536
