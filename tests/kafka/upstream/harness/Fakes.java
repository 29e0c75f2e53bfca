// Objects of any class that answer some methods by their names, and abort the test at any other.
package harness;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Optional;
import javassist.util.proxy.ProxyFactory;
import org.objenesis.ObjenesisStd;
import org.opentest4j.TestAbortedException;

class Fakes {
  interface Answers {
    /** Returns null for a method that it does not answer. */
    Object call(String name, Object[] arguments, Class<?> resultType) throws Exception;
  }

  static RuntimeException unsupported(String what) {
    return new TestAbortedException("the test looks inside the broker: " + what);
  }

  static Object of(Class<?> type, Answers answers) {
    InvocationHandler handler = (self, method, arguments) -> switch (method.getName()) {
      case "hashCode" -> System.identityHashCode(self);
      case "equals" -> self == arguments[0];
      case "toString" -> type.getName();
      default -> Optional.ofNullable(answers.call(method.getName(), arguments, method.getReturnType()))
          .orElseThrow(() -> unsupported(type.getSimpleName() + "." + method.getName()));
    };
    if (type.isInterface()) return Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler);
    ProxyFactory factory = new ProxyFactory();
    factory.setSuperclass(type);
    factory.setFilter(method -> !method.getName().equals("finalize"));
    var fake = (javassist.util.proxy.Proxy) new ObjenesisStd().newInstance(factory.createClass());
    fake.setHandler((self, method, original, arguments) -> handler.invoke(self, method, arguments));
    return fake;
  }

  /** Calls a chain of methods without arguments, on an object whose class is only known at run time. */
  static Object get(Object from, String... methods) throws Exception {
    for (String name : methods) {
      Method method = from.getClass().getMethod(name);
      method.trySetAccessible();
      from = method.invoke(from);
    }
    return from;
  }
}
