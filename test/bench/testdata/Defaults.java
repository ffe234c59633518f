import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.*;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * Defaults BOOTSTRAP RUNS: what applications with default settings get. It prints lines of "figure|name|value" for each run after the first.
 * Defaults BOOTSTRAP RUNS TOPIC: the same, but only the records per second to this topic.
 * Defaults BOOTSTRAP: prints the nanoseconds of each send().get() for 30 minutes, or until it is killed.
 */
public class Defaults {
  static final long SECOND = 1_000_000_000L;
  static final byte[] VALUE = new byte[1000];
  static String bootstrap;
  static boolean warm;

  interface Step { void run(int n) throws Exception; }

  static Map<String, Object> configs(String... pairs) {
    var all = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap));
    for (int i = 0; i < pairs.length; i += 2) all.put(pairs[i], pairs[i + 1]);
    return all;
  }

  static KafkaProducer<byte[], byte[]> producer(String... pairs) {
    return new KafkaProducer<>(configs(pairs), new ByteArraySerializer(), new ByteArraySerializer());
  }

  static KafkaConsumer<byte[], byte[]> consumer(String... pairs) {
    return new KafkaConsumer<>(configs(pairs), new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  static void say(String name, double value) {
    if (warm) System.out.println("figure|" + name + "|" + value);
  }

  static void say(String name, List<Long> times) {
    Collections.sort(times);
    say(name + ", p50 in ms", times.get(times.size() / 2) / 1e6);
    say(name + ", p99 in ms", times.get(times.size() * 99 / 100) / 1e6);
  }

  static void repeat(String name, Step step) throws Exception {
    step.run(0);
    var times = new ArrayList<Long>();
    for (long end = System.nanoTime() + 4 * SECOND; System.nanoTime() < end;) {
      long begun = System.nanoTime();
      step.run(times.size());
      times.add(System.nanoTime() - begun);
    }
    say(name, times);
  }

  static void rate(String name, String topic) throws Exception {
    var acknowledged = new AtomicLong();
    var p = producer();
    p.send(new ProducerRecord<>(topic, VALUE)).get();
    long begun = System.nanoTime();
    for (int n = 0; System.nanoTime() - begun < 5 * SECOND; n++) {
      p.send(new ProducerRecord<>(topic, Integer.toString(n).getBytes(), VALUE), (where, e) -> acknowledged.addAndGet(e == null ? 1 : 0));
    }
    say(name, acknowledged.get() * 1e9 / (System.nanoTime() - begun));
    p.close(Duration.ZERO);
  }

  /** Sends a record every so many nanoseconds, with the time in it, until the thread is interrupted. */
  static Thread steadily(KafkaProducer<byte[], byte[]> p, String topic, long every, int size) {
    var thread = new Thread(() -> {
      for (long n = 0, begun = System.nanoTime(); !Thread.interrupted(); n++) {
        try {
          p.send(new ProducerRecord<>(topic, Long.toString(n).getBytes(), ByteBuffer.allocate(size).putLong(System.nanoTime()).array()));
        } catch (org.apache.kafka.common.errors.InterruptException e) {
          return;
        }
        LockSupport.parkNanos(begun + n * every - System.nanoTime());
      }
    });
    thread.start();
    return thread;
  }

  static void endToEnd() throws Exception {
    try (var p = producer(); var c = consumer()) {
      c.assign(c.partitionsFor("twelve").stream().map(one -> new TopicPartition("twelve", one.partition())).toList());
      c.assignment().forEach(c::position);
      var sender = steadily(p, "twelve", SECOND / 200, VALUE.length);
      var times = new ArrayList<Long>();
      while (times.size() < 1000) {
        for (var record : c.poll(Duration.ofSeconds(1))) times.add(System.nanoTime() - ByteBuffer.wrap(record.value()).getLong());
      }
      sender.interrupt();
      sender.join();
      say("end to end", times.subList(200, times.size()));
    }
  }

  static void run() throws Exception {
    try (var p = producer(); var bulk = producer("batch.size", "1000000", "linger.ms", "100")) {
      repeat("send().get()", n -> p.send(new ProducerRecord<>("one", VALUE)).get());
      var sender = steadily(bulk, "bulk", SECOND / 200, 100_000);
      repeat("send().get() beside 20 MB/s", n -> p.send(new ProducerRecord<>("one", VALUE)).get());
      sender.interrupt();
      sender.join();
    }
    var first = new TopicPartition("one", 0);
    try (var c = consumer("group.id", "commits", "enable.auto.commit", "false"); var p = producer("transactional.id", "copier")) {
      c.assign(List.of(first));
      repeat("commitSync", n -> c.commitSync(Map.of(first, new OffsetAndMetadata(n))));
      p.initTransactions();
      repeat("transaction with 12 partitions and offsets", n -> {
        p.beginTransaction();
        for (int partition = 0; partition < 12; partition++) p.send(new ProducerRecord<>("twelve", partition, null, VALUE));
        p.sendOffsetsToTransaction(Map.of(first, new OffsetAndMetadata(n)), c.groupMetadata());
        p.commitTransaction();
      });
    }
    endToEnd();
    rate("records/s, 1 partition", "one");
    rate("records/s, 12 partitions", "rate");
  }

  static void eachSend() throws Exception {
    try (var p = producer()) {
      for (long end = System.nanoTime() + 1800 * SECOND; System.nanoTime() < end;) {
        long begun = System.nanoTime();
        p.send(new ProducerRecord<>("one", VALUE)).get();
        System.out.println(System.nanoTime() - begun);
      }
    }
  }

  public static void main(String[] args) throws Exception {
    bootstrap = args[0];
    if (args.length == 1) {
      eachSend();
      return;
    }
    for (int run = 0; run <= Integer.parseInt(args[1]); run++, warm = true) {
      if (args.length > 2) rate("records/s", args[2]);
      else run();
    }
  }
}
